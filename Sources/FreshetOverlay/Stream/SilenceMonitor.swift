internal import FreshetCore

/// Reports silence on the direct paths of a node, and joins their groups again: a switch may have forgotten the membership.
struct SilenceMonitor {
    /// Silence after which the user is notified.
    private static let noticeInterval = Nanoseconds.seconds(1)
    /// Between two attempts to join again while nothing comes.
    private static let rejoinInterval = Nanoseconds.seconds(3)

    private let output: any NodeOutput
    private var hasReported = false
    private var rejoinDeadline: Instant

    init(output: any NodeOutput, now: Instant) {
        self.output = output
        rejoinDeadline = now + Self.rejoinInterval
    }

    /// A packet of the stream has come.
    @inline(__always)
    mutating func resume(context: inout StageContext) {
        if hasReported { context.report(.resumed) }
        hasReported = false
    }

    /// The stream has ended, so the silence that follows is no news.
    mutating func expectSilence() { hasReported = true }

    /// Does what is due. `isMerged` says that the stream comes by several paths, of which one may be silent alone.
    mutating func judge(
        _ paths: inout FixedRing<DirectPath>, _ intake: borrowing Intake, isMerged: Bool,
        context: inout StageContext
    ) {
        let silence = context.now - intake.lastArrival
        if silence >= Self.noticeInterval, !hasReported {
            hasReported = true
            context.report(.silent(silence))
        }
        if isMerged, intake.hasSource {
            for index in 0..<paths.count { watch(&paths[index], index, intake, context: &context) }
        }
        if silence >= Self.rejoinInterval, context.now >= rejoinDeadline {
            rejoinDeadline = context.now + Self.rejoinInterval
            for index in 0..<paths.count { output.rejoin(path: index) }
        }
    }

    /// Reports a path that is silent while the stream comes by another, and joins its group again.
    private func watch(
        _ path: inout DirectPath, _ index: Int, _ intake: borrowing Intake, context: inout StageContext
    ) {
        guard path.byeAt == nil else { return }
        let silence = intake.lastArrival - max(path.lastArrival, intake.epochStart)
        let isSilent = silence >= Self.noticeInterval
        if isSilent != (path.rejoinDeadline != nil) {
            let name = output.describe(path.configuration.address)
            let lapse = "nothing has come by \(name) for \(silence.count / 1_000_000) ms"
            context.report(
                .notice(
                    isSilent ? "\(lapse); the stream goes on without it" : "packets come by \(name) again"))
            path.rejoinDeadline = isSilent ? context.now : nil
        }
        guard let due = path.rejoinDeadline, due <= context.now else { return }
        path.rejoinDeadline = context.now + Self.rejoinInterval
        output.rejoin(path: index)
    }

    /// When ``judge(_:_:isMerged:context:)`` is due, if the last packet came at `lastArrival`.
    func deadline(after lastArrival: Instant) -> Instant {
        let rejoin = max(rejoinDeadline, lastArrival + Self.rejoinInterval)
        return hasReported ? rejoin : min(rejoin, lastArrival + Self.noticeInterval)
    }
}
