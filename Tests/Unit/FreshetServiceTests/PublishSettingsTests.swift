import FreshetEngine
import Testing

@testable import FreshetService

@Suite struct PublishSettingsTests {
    private func file(_ channel: String, port: String = "*:1935") -> String {
        "{ publish: { rtmp: '\(port)' }, channels: { a: { \(channel) } } }"
    }

    private let published = "source: 'publish', 'publish-key': 'open-sesame'"

    @Test(arguments: [
        ("source: 'publish'", "needs publish-key"),
        ("source: 'a.ts', 'publish-key': 'k'", "needs source: \"publish\""),
        ("source: 'publish', 'publish-key': 'a/b'", "no space or any of"),
        ("source: ['publish', 'a.ts'], 'publish-key': 'k'", "one of several"),
        ("source: 'publish', 'publish-key': 'k', loop: true", "loop has no effect"),
        ("source: 'publish', 'publish-key': 'k', 'on-demand': true", "on-demand cannot be used"),
        ("source: 'rtmp://0.0.0.0/live?listen=1'", "needs a path with a key"),
        ("source: 'rtmp://0.0.0.0/live/k?listen=1&a=b'", "has no other options"),
        ("source: 'a.ts', to: 'rtmp://0.0.0.0/live/k?listen=1'", "only a source can listen"),
    ])
    func `a mistake is refused`(channel: String, expected: String) {
        let error = #expect(throws: PipelineError.self) { try configuration(file(channel)) }
        #expect(error?.message.contains(expected) == true, "\(error?.message ?? "")")
    }

    @Test(arguments: [
        ("publish: { srt: '*:8890' }", 1), ("publish: { srt: '8890' }", 0),
        ("listen: '*:8080', publish: { srt: '*:8890' }", 0),
        ("publish: { srt: '*:8890', 'srt-passphrase': 'open-sesame' }", 0),
    ])
    func `an SRT port that is more open than HTTP gets a warning`(settings: String, count: Int) throws {
        #expect(try configuration("{ \(settings) }").warnings.count { $0.contains("by SRT") } == count)
    }

    @Test func `a published channel needs a port`() {
        let error = #expect(throws: PipelineError.self) {
            try configuration("{ channels: { a: { \(published) } } }")
        }
        #expect(error?.message.contains("needs a port") == true)
    }

    @Test func `a new key restarts nothing`() throws {
        let running = try configuration(file(published))
        let rekeyed = try configuration(file("source: 'publish', 'publish-key': 'other'"))
        #expect(rekeyed.channels[0].runsLike(running.channels[0]) && running.channels[0].restart == .always)
        #expect(
            !running.diagram.contains("open-sesame") && running.diagram.contains("RTMP publishers at *:1935"))
    }

    @Test func `check warns of two users of the port`() throws {
        #expect(
            try configuration(file("source: 'rtmp://127.0.0.1/live/k?listen=1'")).warnings
                == ["channel a: its listener needs port 1935, which the RTMP server of the service has"])
    }
}
