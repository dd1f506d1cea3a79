import FreshetWire
import Testing

@testable import FreshetService

@Suite struct ChannelLogTests {
    private func text(of log: ChannelLog, hasToken: Bool) -> String {
        var writer = JSONWriter()
        writer.object { log.write(into: &$0, hasToken: hasToken) }
        return writer.text
    }

    @Test func `it keeps the last 50 lines, and cuts long ones`() {
        let log = ChannelLog()
        for number in 1...60 {
            log.add(.info, "\(number): " + String(repeating: "€", count: 200), redaction: .init([]))
        }
        let text = text(of: log, hasToken: true)
        #expect(text.ranges(of: "€…\"").count == 50 && text.contains("\"11: ") && !text.contains("\"10: "))
        #expect(text.utf8.count < 50 * 320)
    }

    @Test func `without the token it shows no path and no client's address`() {
        let log = ChannelLog()
        let message =
            "192.0.2.7:40 and [2001:db8::1]:5 (2001:db8::2) at 1.5 Mbit/s: /srv/a/b.ts, srt://h:1?passphrase=abc"
        log.add(.warning, message, redaction: Redaction([]))
        #expect(text(of: log, hasToken: true).contains(message.replacing("abc", with: "***")))
        #expect(text(of: log, hasToken: false).contains("\"*** and *** (***) at 1.5 Mbit/s: b.ts, srt://h\""))
    }
}
