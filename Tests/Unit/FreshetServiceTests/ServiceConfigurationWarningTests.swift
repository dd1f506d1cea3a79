import TestSupport
import Testing

@testable import FreshetService

@Suite struct ServiceConfigurationWarningTests {
    private static let group = "source: 'rtp://239.77.1.1:5004'"

    @Test(arguments: [
        (
            "a: { \(group), tree: true }, b: { \(group), tree: true }",
            "channel b: its tree needs port 7400, which the tree of channel a has"
        ),
        (
            "a: { \(group), tree: true, listen: ':8080' }",
            "its tree needs port 8080, which the HTTP server of the service has"
        ),
        ("a: { \(group), tree: true, serve: '127.0.0.1:7400' }", "needs port 7400"),
        (
            "a: 'srt://0.0.0.0:9000?mode=listener', b: { \(group), to: 'srt://127.0.0.1:9000?mode=listener' }",
            "needs port 9000"
        ),
        ("a: 'rtp://0.0.0.0:5004', b: 'udp://127.0.0.1:5005'", "channel b: its source needs port 5005"),
        (
            "a: { \(group), cache: 'c' }, b: { \(group), cache: './c/' }",
            "channel b: the cache ./c/ is also that of channel a"
        ),
        ("a: { source: '.', subtitles: '/dev/null' }", "channel a: a file of subtitles needs one film"),
        ("a: 'missing.mp4'", "channel a: cannot read missing.mp4: No such file"),
        ("a: { \(group), tree: true, sign: 'missing.key' }", "cannot read the key file missing.key"),
        (
            "a: { \(group), to: 'udp://239.77.1.1:5004' }",
            "the destination 'udp://239.77.1.1:5004' is its own source"
        ),
        ("a: { source: 'rtp://0.0.0.0:5004', to: 'rtp://127.0.0.1:5004' }", "is its own source"),
        ("a: { source: 'rtmp://127.0.0.1/live/a', to: 'rtmp://localhost/live/a' }", "is its own source"),
        ("a: { \(group), interface: 'missing0' }", "this host has no interface 'missing0' now"),
    ])
    func `what cannot run gets one warning`(channels: String, expected: String) throws {
        let warnings = try configuration("{ channels: { \(channels) } }").warnings
        #expect(warnings.count == 1 && warnings.first?.contains(expected) == true, "\(warnings)")
    }

    @Test func `what can run gets none`() throws {
        let text = """
            { channels: {
              a: { \(Self.group), tree: true, cache: 'c', record: '%05d.ts', segment: '10min' },
              b: { \(Self.group), tree: true, listen: '127.0.0.1:7403', cache: 'd' },
              c: { \(Self.group), to: 'rtp://239.77.1.1:5004?interface=lo' },
              d: { source: 'rtmp://127.0.0.1/live/a', to: 'rtmp://127.0.0.1/live/b' },
              e: 'srt://127.0.0.1:8080?mode=listener', f: '\(TestMedia.clip("clip.ts"))',
              r: { \(Self.group), tree: true, listen: ':7500', serve: ':7510', cache: 'r', renditions: ['90p:60k'] },
              g: { source: 'testsrc', format: 'lavfi' } } }
            """
        #expect(try configuration(text).warnings == [])
    }
}
