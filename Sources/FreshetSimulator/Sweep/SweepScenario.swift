package import FreshetCore

/// A scenario whose features and faults are drawn from the seed.
package struct SweepScenario: Sendable {
    /// Its name.
    package let name: String
    /// Viewers at most.
    package var viewerCount: Int
    /// Faults begin within this time.
    package var duration: Nanoseconds
    /// Faults at most.
    let faultCount: Int
    /// Sites at most. Those beyond the first two are branches, which have viewers of their own.
    let siteCount: Int

    private static let form = ScenarioForm.form(
        "a fault sweep",
        [
            StageParameter("summary", .text, default: "", "one sentence"),
            StageParameter("duration", .seconds, default: "40s", "faults begin within this time"),
        ])
    private static let sweepForm = ScenarioForm.form(
        "sweep",
        [
            StageParameter("viewers", .integer(1...1000), default: "7", "viewers at most"),
            StageParameter("faults", .integer(0...1000), default: "6", "faults at most"),
            StageParameter("sites", .integer(2...40), default: "2", "sites at most"),
        ])

    /// The scenario in the JSON5 `text`; `nil` when it is of another kind.
    package init?(_ text: String, name: String, file: String) throws(TextError) {
        let root = try JSON5Parser.parse(text, file: file)
        guard let sweep = root["sweep"] else { return nil }
        let whole = try ScenarioForm.read(root, as: SweepScenario.form, apart: ["sweep"])
        let words = try ScenarioForm.read(sweep, as: SweepScenario.sweepForm)
        self.name = name
        duration = whole.duration("duration") ?? .zero
        viewerCount = words.integer("viewers") ?? 1
        faultCount = words.integer("faults") ?? 0
        siteCount = words.integer("sites") ?? 2
    }
}
