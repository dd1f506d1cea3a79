internal import FreshetCore

/// The totals of a run whose stages come and go. No count ever falls.
struct RunCounters {
    /// The totals at the last change of the stages, and what each stage had counted by then.
    private var earlier = RunTotals([])
    private var baselines: [Int: StageReport] = [:]
    private var last: [StageReport] = []

    mutating func totals(of stages: [StageReport]) -> RunTotals {
        if !stages.elementsEqual(last, by: { $0.id == $1.id }) {
            earlier = sum(of: last)
            baselines = Dictionary(uniqueKeysWithValues: last.map { ($0.id, $0) })
        }
        last = stages
        return sum(of: stages)
    }

    private func sum(of stages: [StageReport]) -> RunTotals {
        let growth = stages.map { stage in
            guard let baseline = baselines[stage.id] else { return stage }
            var stage = stage
            stage.counters.addCounts(of: baseline.counters, factor: -1)
            if let counts = baseline.health?.counts { stage.health?.counts.add(counts, factor: -1) }
            return stage
        }
        return RunTotals(growth).adding(earlier)
    }
}
