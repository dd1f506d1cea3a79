public import FreshetCore

extension Counters {
    /// What tells how the stream came. The branches of a `tee` see the same stream, and each counts it.
    private static let streamCounters: Set<Counter> = [
        .lost, .recovered, .recoveredByFEC, .recoveredByNeighbour, .recoveredByPath, .duplicates, .reordered,
        .late, .malformed, .discontinuities, .continuityErrors, .sourceChanges,
    ]

    /// What the `stages` of a pipeline have counted together. How the stream came is taken from the branch that
    /// counted most, all else adds up; gauges are left out.
    public init(totalOf stages: [StageReport]) { self.init(totalOf: stages, behind: 0) }

    /// Adds what `other` has counted; gauges stay.
    mutating func addCounts(of other: Counters, factor: Int = 1) {
        for counter in Counter.allCases where !counter.isGauge { add(counter, factor * other[counter]) }
        for counter in DetailCounter.allCases where !counter.isGauge { add(counter, factor * other[counter]) }
    }

    /// The total of a pipeline segment that stands after so many tees, and of the branches after its own.
    private init(totalOf stages: [StageReport], behind teeCount: Int) {
        self.init()
        for stage in stages where stage.branch.count == teeCount {
            for counter in Counter.allCases where !counter.isGauge && counter != .continuityErrors {
                add(counter, stage.counters[counter])
            }
        }
        let rest = stages.filter { $0.branch.count > teeCount }
        let branches = Set(rest.map { $0.branch[teeCount] }).map { number in
            Counters(totalOf: rest.filter { $0.branch[teeCount] == number }, behind: teeCount + 1)
        }
        for counter in Counter.allCases {
            let counts = branches.map { $0[counter] }
            let isShared = Counters.streamCounters.contains(counter)
            add(counter, isShared ? counts.max() ?? 0 : counts.reduce(0, +))
        }
        // Every stage that looks finds the same errors.
        self[.continuityErrors] = stages.map { $0.counters[.continuityErrors] }.max() ?? 0
    }
}
