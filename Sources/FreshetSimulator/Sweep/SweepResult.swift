package import FreshetCore

/// What one seed of a fault sweep came to.
package struct SweepResult: Sendable {
    /// The figures.
    package let report: RunReport
    /// Virtual time that passed.
    package let duration: Nanoseconds
    /// The invariant that broke, if one did.
    package let violation: Violation?
    /// Fingerprint of all datagrams.
    package let digest: Digest
    /// The features and faults that were drawn, and what each process said.
    package let story: [String]

    /// Runs the tree of `scenario` to its end, or to the first invariant that breaks, and then a group behind routers.
    package init(running scenario: SweepScenario, seed: UInt64) {
        var random = PRNG(seed: seed).split(by: 6)
        let sweep = SweepState(SweepPlan(scenario, random: &random))
        var world = World<SweepHost>(sweep.plan.network(named: scenario.name), seed: seed, sweep: sweep)
        world.run()
        let checker = sweep.checker
        let routed = RoutedRun(random: PRNG(seed: seed).split(by: 7))
        func count(_ words: String) -> Int {
            checker.records.reduce(0) { $0 + $1.notices.count { $0.contains(words) } }
        }
        let figures: [(name: String, words: String, count: Int)] = [
            ("viewers", "viewers", sweep.plan.viewers.count), ("faults", "faults", sweep.plan.faults.count),
            ("runs", "runs of the source", checker.runs.count),
            ("delivered", "packets delivered", checker.records.reduce(0) { $0 + $1.outputCount }),
            ("lost", "packets counted as lost", checker.lostCount),
            ("overload", "longest overload of an uplink, ms", checker.uplinks.longestOverloadCount * 500),
            ("excusedOverloads", "excused: overloads of over 8 s", checker.uplinks.excusedCount),
            (
                "excusedViewers", "excused: viewers without a record",
                checker.shortage?.excusedHosts.count ?? 0
            ),
            ("pauses", "pauses", count("pausing for")),
            ("switches", "changes of rendition", count("changing from")),
            ("toCache", "changes to a cache", count("following a peer's cache")),
            ("toTree", "returns to the tree", count("the tree delivers again")),
            ("routedDropped", "packets dropped behind routers", routed.droppedCount),
            ("routedLost", "  of these, counted as lost", routed.lostCount),
        ]
        duration = world.now - .zero
        violation = world.hostContext.checkers.violation ?? routed.violation
        var digest = world.digest
        digest.mix(routed.digest.value)
        self.digest = digest
        report = RunReport(
            scenario: scenario.name, seed: seed, figures: figures.map { ($0.name, $0.words, "\($0.count)") },
            wordWidth: 38,
            duration: duration, digest: digest, violation: violation)
        story = sweep.plan.lines + checker.log + routed.story
    }
}
