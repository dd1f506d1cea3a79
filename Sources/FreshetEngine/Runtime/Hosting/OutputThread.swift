internal import FreshetCore
package import FreshetMedia
internal import FreshetNet
internal import Synchronization

/// Measures for how long an output has had work and made no progress.
struct StallTimer {
    private(set) var duration = Nanoseconds.zero
    private var last: (time: Instant, progress: Int)?

    /// `progress` is any count that the output's work raises.
    mutating func update(progress: Int, hasWork: Bool, at now: Instant) {
        defer { last = (now, progress) }
        guard let last, progress == last.progress else { return duration = .zero }
        // The process itself may have been stopped.
        if hasWork { duration = duration + min(now - last.time, .seconds(2)) }
    }
}

/// An output of a channel that has a thread of its own, such as a recording. Nobody waits for one that has stalled.
package final class OutputThread {
    private static let sampleInterval = Nanoseconds.milliseconds(500)
    /// Without progress for so long, it has failed.
    private static let stallTime = Nanoseconds.seconds(10)
    /// Before its first write, a recording may wait for a keyframe and probe the stream.
    private static let startTime = Nanoseconds.seconds(30)
    /// A restart waits so long for it.
    private static let stopTimeout = Nanoseconds.seconds(2)

    let loop: Loop
    let ring: ParcelRing
    let stage: ChannelStage
    private let host: RunHost
    private var taking = StallTimer()
    private var writing = StallTimer()
    private var pushedCount = 0
    private var sampleDeadline = Instant.zero
    private var stopDeadline: Instant?

    /// The output at the end of `loop`, which has not started; `nil` if that loop is anything else.
    init?(_ loop: Loop, on host: RunHost) {
        let steps = loop.segments[0].steps
        guard case .ringInlet(let ring)? = steps[0].link, steps.last?.link == nil,
            let stage = steps.last?.channelStage
        else { return nil }
        self.loop = loop
        self.ring = ring
        self.stage = stage
        self.host = host
    }

    /// What messages call it.
    package var name: String { stage.targets.first { !$0.target.isEmpty }?.target ?? stage.planned.name }

    /// True when it has completed its files.
    package var isFinished: Bool { loop.isFinished }

    /// The files that its run has completed since the last call.
    package func takeFiles() -> [RecordedFile] { host.takeFiles() }

    var isStalled: Bool {
        let hasWritten = stage.health?.writeCount.load(ordering: .relaxed) ?? 0 > 0
        return taking.duration >= Self.stallTime
            || writing.duration >= (hasWritten ? Self.stallTime : Self.startTime)
    }

    /// Judges it by its progress, whatever its thread reports.
    func sample(at now: Instant) {
        guard now >= sampleDeadline else { return }
        sampleDeadline = now + Self.sampleInterval
        let isWorking = !isFinished && stage.health?.failure == nil
        let hasInput =
            exchange(&pushedCount, with: ring.pushedCount) != pushedCount || ring.count > 0 || ring.isDrained
        taking.update(
            progress: isWorking ? ring.poppedCount : -1, hasWork: isWorking && ring.count > 0, at: now)
        let writeCount = stage.health?.writeCount.load(ordering: .relaxed) ?? 0
        writing.update(
            progress: isWorking ? writeCount : -1,
            hasWork: isWorking && hasInput && stage.planned.has([.records, .recordsForRewind]), at: now)
        stage.health?.setStall(isStalled ? "cannot write \(name): packets come, and nothing is written" : nil)
    }

    /// It is asked to end.
    func noteStop(at now: Instant) { stopDeadline = stopDeadline ?? now + Self.stopTimeout }

    /// True when it was asked to end, and is no longer waited for. One that still takes packets gets them all.
    func isOverdue(at now: Instant) -> Bool {
        guard let stopDeadline, !isFinished else { return false }
        return isStalled || now >= stopDeadline && (ring.isDrained || taking.duration >= Self.stopTimeout)
    }
}
