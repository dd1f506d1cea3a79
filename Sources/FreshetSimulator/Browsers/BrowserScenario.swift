package import FreshetCore

/// A scenario in which pages in many sites watch one channel, and forward to each other.
package struct BrowserScenario: Sendable {
    /// Its name.
    package let name: String
    /// Pages that wait for the stream to begin. Each one that leaves is replaced.
    package var viewerCount: Int
    /// How long the stream runs.
    package var duration: Nanoseconds
    let siteCount: Int
    /// How long a viewer stays, on average.
    let stay: Nanoseconds
    /// Between a page and the gateway.
    let roundTrip: Nanoseconds
    /// The time between keyframes.
    let keyframeInterval: Nanoseconds
    /// Shares of the pages in parts per million: those that end by freezing, do not forward, alter chunks, and have no UDP.
    let shares: (frozen: UInt64, metered: UInt64, forging: UInt64, blocked: UInt64)
    /// Further viewers, who come at once.
    let flash: (count: Int, time: Nanoseconds, duration: Nanoseconds)
    /// When the gateway is killed, and for how long; zero for never.
    let restart: (time: Nanoseconds, duration: Nanoseconds)

    private static let form = ScenarioForm.form(
        "a browser scenario",
        [
            StageParameter("summary", .text, default: "", "one sentence"),
            StageParameter("duration", .seconds, default: "600s", "how long the stream runs"),
        ])
    private static let browsersForm = ScenarioForm.form(
        "browsers",
        [
            StageParameter("viewers", .integer(1...1_000_000), default: "1000", "pages"),
            StageParameter("sites", .integer(1...1_000_000), default: "1", "sites of equal size"),
            StageParameter(
                "stay", .seconds, default: "600s", "how long a viewer stays on average; 0: to the end"),
            StageParameter("round-trip", .duration, default: "20ms", "between a page and the gateway"),
            StageParameter("keyframes", .duration, default: "2s", "time between keyframes"),
            StageParameter("frozen", .ratio, default: "0", "pages that end by freezing"),
            StageParameter("metered", .ratio, default: "0", "pages that do not forward"),
            StageParameter("forging", .ratio, default: "0", "pages that alter chunks"),
            StageParameter("blocked", .ratio, default: "0", "pages without UDP"),
            StageParameter("flash", .integer(0...1_000_000), default: "0", "viewers who come at once"),
            StageParameter("flash-at", .seconds, default: "0", "when they begin to"),
            StageParameter("flash-within", .seconds, default: "10s", "how long that takes"),
            StageParameter("restart-at", .seconds, default: "0", "when the gateway is killed; 0: never"),
            StageParameter("restart-for", .seconds, default: "2s", "how long it is away"),
        ])

    /// The scenario in the JSON5 `text`; `nil` when it is of another kind.
    package init?(_ text: String, name: String, file: String) throws(TextError) {
        let root = try JSON5Parser.parse(text, file: file)
        guard let browsers = root["browsers"] else { return nil }
        let whole = try ScenarioForm.read(root, as: BrowserScenario.form, apart: ["browsers"])
        let words = try ScenarioForm.read(browsers, as: BrowserScenario.browsersForm)
        func time(_ name: String) -> Nanoseconds { words.duration(name) ?? .zero }
        func share(_ name: String) -> UInt64 { UInt64(words.partsPerMillion(name)) }
        self.name = name
        duration = whole.duration("duration") ?? .zero
        (viewerCount, siteCount) = (words.integer("viewers") ?? 1, words.integer("sites") ?? 1)
        (stay, roundTrip, keyframeInterval) = (time("stay"), time("round-trip"), time("keyframes"))
        shares = (share("frozen"), share("metered"), share("forging"), share("blocked"))
        flash = (words.integer("flash") ?? 0, time("flash-at"), time("flash-within"))
        restart = (time("restart-at"), time("restart-for"))
    }
}
