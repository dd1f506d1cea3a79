import FreshetNet
import Testing

@testable import FreshetService

@Suite struct RedactionTests {
    @Test(arguments: [
        ("http://127.0.0.1:8099/live/ann/HIDE/1.ts", "http://127.0.0.1"),
        ("https://HIDE@example.org/a.m3u8", "https://example.org"),
        ("rtsp://ann:HI@DE@example.org:554/a", "rtsp://example.org"),
        ("rtsp://ann:1234/56@example.org/a", "rtsp://***"),
        ("http://ann:HIDE@example.org?auth=a@HIDE", "http://***"),
        ("srt://[2001:db8::1]:9000?streamid=#!::u=HIDE", "srt://[2001:db8::1]"),
        ("async:http://example.org?HIDE", "http://example.org"),
        ("/srv/HIDE/film.mp4", "film.mp4"),
    ])
    func `a location is reduced to its scheme and host`(text: String, shown: String) {
        #expect(Redaction.location(text) == shown)
    }

    @Test func `header values are masked in a channel's stages and messages`() throws {
        let settings = """
            { source: 'http://127.0.0.1/a|User-Agent=HIDE1 HIDE2&X-Id=HIDE3',
              header: ['X-Device: HIDE4,b=HIDE5 "HIDE6"', 'X-Code:HIDE7'] }
            """
        let channel = try configuration("{ channels: { a: \(settings) } }").channels[0]
        let shown = SafeText.line(channel.stagesText)
        #expect(!shown.contains("HIDE") && shown.contains("header='***' header=*** "), "\(shown)")
        let source = SafeText.line(channel.plan.sources[0] + " has ended")
        #expect(source == "http://127.0.0.1/a|User-Agent=*** has ended")
        #expect(channel.redaction.message("no device HIDE4 or HIDE7") == "no device *** or ***")
    }

    @Test func `a message keeps its reason and loses every part of a URL`() throws {
        let (source, target) = (
            "http://ann:HIDE1@127.0.0.1/a b/HIDE2?x=HIDE3", "rtmp://127.0.0.1/app/HIDE4?a=HIDE5"
        )
        let redaction = Redaction(
            try channelStages("{ source: '\(source)', to: '\(target)', record: '/HIDE6/a.ts' }"))
        for text in [source, SafeText.line(source), "'https://127.0.0.1/HIDE7/1.ts'"] {
            let shown = redaction.message("cannot open \(text): Connection refused")
            #expect(
                !shown.contains("HIDE") && shown.contains("://127.0.0.1")
                    && shown.hasSuffix(": Connection refused"))
        }
        #expect(
            redaction.message("the server says: no key HIDE4?a=HIDE5") == "the server says: no key ***?a=***")
        let plain = Redaction(
            try channelStages("{ source: 'a.ts', to: 'rtp://127.0.0.1:6000?interface=missing0' }"))
        #expect(plain.message("no interface 'missing0'") == "no interface 'missing0'")
        #expect(redaction.message("cannot write /HIDE6/a.ts: full") == "cannot write a.ts: full")
    }
}
