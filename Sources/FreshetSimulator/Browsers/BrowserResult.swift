import FreshetCore

/// The figures of a run of a ``BrowserScenario``.
package struct BrowserResult: Sendable {
    /// The figures, for people and as JSON.
    package let report: RunReport
    /// The first invariant that was broken.
    package let violation: Violation?
    /// The share of bytes that came from peers, in parts per million.
    package let share: Int

    /// Runs `scenario`. The same seed gives the same run; only the CPU time, read by `threadTime`, differs.
    package init(running scenario: BrowserScenario, seed: UInt64, threadTime: @escaping () -> Int64 = { 0 }) {
        var simulation = BrowserSimulation(scenario, seed: seed, threadTime: threadTime)
        simulation.run()
        let (model, totals) = (simulation.model, simulation.totals)
        let (load, duration) = (model.load, scenario.duration.count)
        let share = Int(
            Int128(load.peerTime.count) * 1_000_000 / Int128(max(1, (load.peerTime + load.gatewayTime).count))
        )
        let seconds = load.seconds.map(\.count).sorted()
        func copies(_ time: Int64?) -> String { RunReport.decimal(time ?? 0, 1_000_000_000, 1) }
        let figures: [RunReport.Figure] = [
            ("viewers", "viewers at the end", "\(model.pages.count { $0.isRunning })"),
            ("pages", "pages in all", "\(model.pages.count)"),
            ("simulatedSeconds", "simulated time, s", RunReport.decimal(duration, 1_000_000_000, 3)),
            ("peerShare", "share of bytes from peers", RunReport.decimal(share, 1_000_000, 4)),
            (
                "copiesMedian", "the gateway's copies, median second",
                copies(seconds.dropFirst(seconds.count / 2).first)
            ),
            ("copiesPeak", "  busiest second", copies(seconds.last)),
            (
                "longestGap", "longest wait for a fill-in, ms",
                RunReport.decimal(model.longestGap.count, 1_000_000, 1)
            ),
            ("links", "links made", "\(totals.links)"),
            ("messages", "signalling messages", "\(totals.messages)"),
            (
                "directorCores", "the director's CPU, cores",
                RunReport.decimal(totals.directorNanoseconds, duration, 4)
            ),
        ]
        (self.share, self.violation) = (share, simulation.violation)
        report = RunReport(
            scenario: scenario.name, seed: seed, figures: figures, wordWidth: 38, duration: scenario.duration,
            digest: simulation.digest, violation: violation)
    }
}
