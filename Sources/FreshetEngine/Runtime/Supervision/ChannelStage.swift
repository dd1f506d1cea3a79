internal import FreshetCore
internal import Synchronization

/// One stage of a channel's run, as the service's thread knows it. Tees do not count.
final class ChannelStage: Sendable {
    let planned: PlannedStage
    /// The stage that makes its packets, whichever outputs pass them on; `nil` for the source.
    let input: ChannelStage?
    /// `nil` for a stage that is not supervised.
    let health: StageHealth?
    /// Where it sends the stream; none unless it is an output.
    let targets: [(kind: String, target: String)]
    /// The network loop has removed it, so that its ports are free.
    let isReleased = Atomic(false)

    /// A stage that `isIsolated` fails alone, as every output does.
    init(_ planned: PlannedStage, input: ChannelStage?, isIsolated: Bool) {
        self.planned = planned
        self.input = input
        let output = StageOutput(planned)
        targets = output.map { output in output.targets.map { (output.kind(for: $0), $0) } } ?? []
        health = !planned.has(.neverFails) && (isIsolated || output != nil) ? StageHealth() : nil
    }

    var isOutput: Bool { !targets.isEmpty }

    /// True when it has parameters that can change while it runs.
    var isChangeable: Bool {
        planned.kind.descriptor.parameters.contains {
            !$0.traits.isDisjoint(with: [.changeable, .followsOutputs])
        }
    }

    /// The stages from the source to this one.
    var path: [ChannelStage] { (input?.path ?? []) + [self] }

    /// The state of each output among `stages`, which run on `host`.
    static func reports(of stages: [ChannelStage], on host: RunHost?) -> [OutputReport] {
        var reports: [OutputReport] = []
        var counts: [String: Int] = [:]
        func add(_ kind: String, to target: String, _ health: StageHealth?, of stage: ChannelStage) {
            counts[kind, default: 0] += 1
            let id = counts[kind] == 1 ? kind : "\(kind)-\(counts[kind] ?? 0)"
            reports.append(stage.report(OutputReport(id: id, kind: kind, target: target), health))
        }
        for stage in stages {
            for (kind, target) in stage.targets { add(kind, to: target, stage.health, of: stage) }
            guard stage.planned.has([.treeSource, .treeMember]) else { continue }
            for cache in stage.planned.arguments.texts(declared: .cacheFolder) {
                add("cache", to: cache, host?.treeCacheHealth, of: stage)
            }
        }
        return reports
    }

    /// An output has also failed when a stage between the source and it has.
    private func report(_ blank: OutputReport, _ health: StageHealth?) -> OutputReport {
        var report = blank
        health?.describe(into: &report)
        for filter in path.dropFirst().dropLast().reversed() {
            var upstream = blank
            filter.health?.describe(into: &upstream)
            report.failureCount += upstream.failureCount
            guard upstream.state == .failed else { continue }
            report.state = .failed
            report.error = upstream.error
            report.hasOwnNotices = false
        }
        return report
    }
}
