import FreshetCore
import Testing

@Suite struct SpellingTests {
    private let words = ["to", "ttl", "latency", "interface", "send"]

    @Test(arguments: [
        ("tll", "ttl"), ("ot", "to"), ("latancy", "latency"), ("SEND", "send"), ("snd", "send"),
    ])
    func `a slip finds its word`(typed: String, meant: String) {
        #expect(Spelling.nearest(to: typed, among: words) == meant)
    }

    @Test(arguments: ["", "xy", "bitrate", String(repeating: "latency", count: 1_000)])
    func `an unrelated word finds none`(typed: String) {
        #expect(Spelling.nearest(to: typed, among: words) == nil)
    }
}
