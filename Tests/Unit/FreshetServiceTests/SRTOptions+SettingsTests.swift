import FreshetCore
import FreshetEngine
import FreshetNet
import Testing

@testable import FreshetService

@Suite struct SRTOptionsTests {
    @Test(arguments: [
        ("publish: { srt: 8890, 'srt-passphrase': 'too-short' }", "must have 10 to 79 characters, not 9"),
        ("publish: { srt: 8890, 'srt-passphrase': '\(String(repeating: "x", count: 80))' }", "not 80"),
        ("publish: { srt: 8890, 'srt-latency': '9s' }", "srt-latency must be from 20ms to 8s"),
        ("publish: { rtmp: 1935, 'srt-latency': 200 }", "srt-latency needs an SRT port"),
        ("channels: { a: { source: 'x.ts', 'srt-passphrase': 'long-enough' } }", "needs an SRT port"),
        (
            "publish: { srt: 8890 }, channels: { a: "
                + "{ source: 'x.ts', http: false, record: 'y.ts', 'srt-passphrase': 'long-enough' } }",
            "neither publishers nor readers"
        ),
    ])
    func `a setting that cannot work is refused`(members: String, expected: String) {
        let error = #expect(throws: PipelineError.self) { try configuration("{ \(members) }") }
        #expect(error?.message.contains(expected) == true)
        #expect(error?.message.contains("too-short") == false)
    }

    @Test func `a reload may change the options`() throws {
        let running = try configuration("{ publish: { srt: 8890 } }")
        let next = try configuration(
            "{ publish: { srt: 8890, 'srt-latency': 500, 'srt-passphrase': 'correct horse' } }")
        try next.checkReload(of: running)
        #expect(next.publish.srtOptions.latency == .milliseconds(500))
        #expect(SafeText.line("it is correct horse") == "it is ***")
    }
}
