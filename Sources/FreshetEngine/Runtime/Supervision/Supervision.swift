internal import FreshetCore
internal import FreshetNet

/// Which stages of a channel fail alone, and the outputs that depend on each.
///
/// These are its outputs, and every stage whose failure would otherwise end something that does not depend on it: those
/// after a `tee`, another output, or a member of a tree, and a source that has a backup.
package final class Supervision: Sendable {
    /// More destinations of one `udp-send` share a stage, unless they have host names.
    private static let separateLimit = 16

    /// The channel's stages, with one `udp-send` for each destination.
    let stages: [PlannedStage]
    /// The same in the order of `flattened`, without the tees.
    let channelStages: [ChannelStage]
    /// It reads a file as fast as its outputs take it.
    let isUnpaced: Bool

    /// The supervision of a run of `pipeline`.
    package init(_ pipeline: Pipeline) {
        let hasBackup = pipeline.stages.flattened.contains { $0.has(.playsBackup) }
        isUnpaced = pipeline.stages.isUnpaced
        stages = Supervision.separated(Supervision.withFailover(pipeline.stages), waits: isUnpaced)
        var all: [ChannelStage] = []
        func visit(_ line: [PlannedStage], input: ChannelStage?, isIsolated: Bool) {
            var input = input
            var isIsolated = isIsolated
            for planned in line {
                for branch in planned.branches { visit(branch, input: input, isIsolated: true) }
                guard planned.branches.isEmpty else { continue }
                let stage = ChannelStage(
                    planned, input: input,
                    isIsolated: isIsolated || input == nil && hasBackup)
                all.append(stage)
                if !stage.isOutput { input = stage }
                if stage.isOutput || planned.has(.treeMember) { isIsolated = true }
            }
        }
        visit(stages, input: nil, isIsolated: false)
        channelStages = all
    }

    /// The state of each output before the run.
    package var reports: [OutputReport] { ChannelStage.reports(of: channelStages, on: nil) }

    /// `line` with a `failover` that has no backup yet, so that the channel can get one while it runs.
    private static func withFailover(_ line: [PlannedStage]) -> [PlannedStage] {
        guard line.count > 2, line[0].has(.opensMedia), line[1].has(.transcodes),
            line[2].kind.descriptor.makesRTP,
            let arguments = try? StageArguments(descriptor: FailoverStage.descriptor, texts: [("backup", "")])
        else { return line }
        let failover = PlannedStage(
            kind: StageKind(FailoverStage.self), arguments: arguments, argumentTexts: [],
            location: line[1].location, input: line[0].output, output: line[0].output, branches: [])
        return [line[0], failover] + line.dropFirst()
    }

    /// `line` with a `tee` in place of each `udp-send` that has several destinations.
    private static func separated(_ line: [PlannedStage], waits: Bool) -> [PlannedStage] {
        line.map { stage in
            var stage = stage
            stage.branches = stage.branches.map { separated($0, waits: waits) }
            guard stage.has(.sendsDatagrams), stage.has(.hasURLList) else { return stage }
            var urls = stage.urls(declared: .destination).map { [$0] }
            if urls.count > separateLimit {
                let (named, all) = (urls.filter { hasName($0[0]) }, urls.joined())
                urls = [Array(all.filter { !hasName($0) })].filter { !$0.isEmpty } + named
            }
            let texts = [("queue", "2048"), ("policy", waits ? "wait" : "drop-newest")]
            guard urls.count > 1, let senders = try? UDPSendVariant.arguments(stage.arguments, forEach: urls),
                let arguments = try? StageArguments(descriptor: TeeStage.descriptor, texts: texts)
            else { return stage }
            let branches = senders.map { arguments in
                var sender = stage
                sender.arguments = arguments
                return [sender]
            }
            return PlannedStage(
                kind: StageKind(TeeStage.self), arguments: arguments, argumentTexts: [],
                location: stage.location,
                input: stage.input, output: .none, branches: branches)
        }
    }

    private static func hasName(_ url: String) -> Bool {
        (try? URLParts(url)).flatMap { SocketAddress($0.host, port: 0) } == nil
    }
}
