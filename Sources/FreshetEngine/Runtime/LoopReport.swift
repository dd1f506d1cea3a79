public import FreshetCore
internal import Synchronization

/// What one stage has counted.
public struct StageReport: Sendable {
    /// The kind of stage.
    public var name: String
    /// Where it stands: the numbers of the branches that lead to it, from the first `tee` on; empty before that.
    public var branch: [Int]
    /// Its counters.
    public var counters: Counters
    /// What it has found in the stream, if it checks that.
    package var health: StreamHealth?
    /// Why it cannot do its work now.
    var problem: String?
    /// What its pipeline is playing.
    var position: PlayoutPosition?
    /// What is missing of its pipeline's stream.
    package var gaps: StreamGaps?
    /// That of its ``SegmentStep``.
    var id = 0
    /// Those of its descriptor.
    var traits: StageTraits = []
}

/// Something a stage reported, and which.
public struct StageEventReport: Sendable {
    /// The kind of stage.
    public var stage: String
    /// What it reported.
    public var event: StageEvent
    /// It is one of the stage's status lines, which are only for a person at a terminal.
    package var isStatus = false
}

/// The board between a loop's thread and the control plane: the loop writes now and then, the control plane
/// reads.
final class LoopReport: Sendable {
    private struct Board {
        var stages: [StageReport]
        var events: [StageEventReport] = []
    }

    private let board = Mutex(Board(stages: []))
    /// How many events may wait; more are lost.
    private static let eventLimit = 1000

    init(_ steps: [SegmentStep]) { replaceSteps(by: steps) }

    /// Called by the loop when it has other steps.
    func replaceSteps(by steps: [SegmentStep]) {
        let stages = steps.map {
            StageReport(
                name: $0.descriptor.name, branch: $0.branch, counters: $0.stage.context.counters,
                health: $0.stage.context.health, problem: $0.stage.context.problem,
                position: $0.stage.context.position, gaps: $0.stage.context.gaps, id: $0.id,
                traits: $0.descriptor.traits)
        }
        board.withLock { $0.stages = stages }
    }

    /// Called by the loop with the steps that the report was made for: copies the counters and moves the events.
    func publish(_ steps: [SegmentStep]) {
        board.withLock { board in
            for (index, step) in steps.enumerated() {
                board.stages[index].counters = step.stage.context.counters
                board.stages[index].health = step.stage.context.health
                board.stages[index].problem = step.stage.context.problem
                while !step.stage.context.statusLines.isEmpty {
                    let segment = step.stage.context.statusLines.removeFirst()
                    guard board.events.count < LoopReport.eventLimit else { continue }
                    board.events.append(
                        StageEventReport(
                            stage: board.stages[index].name, event: .notice(segment), isStatus: true))
                }
                while let event = step.stage.context.events.popFirst() {
                    if board.events.count < LoopReport.eventLimit {
                        let name = board.stages[index].name
                        board.events.append(StageEventReport(stage: name, event: event))
                    }
                }
            }
        }
    }

    /// Called by the control plane: the counters as last published.
    func counters() -> [StageReport] { board.withLock { $0.stages } }

    /// Called by the control plane: the events since the last call.
    func takeEvents() -> [StageEventReport] {
        board.withLock { board in
            defer { board.events = [] }
            return board.events
        }
    }
}
