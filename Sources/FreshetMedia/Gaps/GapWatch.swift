import FreshetCore

/// Shows a ``GapFinder`` what a recorder takes, with the reports of the stages before it, and fills a ``GapLedger``.
final class GapWatch {
    /// A live stream's frames are at most so far behind the segment that is being fetched.
    private static let segmentLead = Nanoseconds.seconds(40)
    /// A source that should go on, and has been silent for so long at the end, is away.
    private static let outageTimeout = Nanoseconds.seconds(1)
    /// A stage before may hold a stream's last frames back, and then give them within this time.
    private static let tailLength = Nanoseconds.seconds(1)

    let ledger: GapLedger
    private let finder = GapFinder()
    // Unchecked exclusivity: touched by the stage's own thread only.
    @exclusivity(unchecked) private var reports: [StreamGaps.Report] = []
    @exclusivity(unchecked) private var reportCount = 0
    @exclusivity(unchecked) private var timing = StreamGaps.Timing.stored
    /// When the last packets were taken, and how long before that the ones before them.
    @exclusivity(unchecked) private var lastTime: Instant?
    @exclusivity(unchecked) private var silence = Nanoseconds.zero
    /// A missing segment that no skip of the timestamps has shown is counted then.
    @exclusivity(unchecked) private var segmentDeadline: Instant?
    /// The last silence of a second or more, and when it ended.
    private var longSilence: (length: Nanoseconds, end: Instant)?
    /// When a pause was reported that has brought no such silence yet.
    private var earlyPause: Instant?
    private var hasBeenCut = false

    init(history: GapHistory?) {
        ledger = GapLedger(history: history)
        reports.reserveCapacity(64)
    }

    /// The recorder has been added to a pipeline that may have run for long. What that has reported is past.
    func skipReports(of gaps: StreamGaps?) {
        gaps?.takeReports(after: &reportCount, into: &reports)
        reports.removeAll(keepingCapacity: true)
    }

    /// True while the stream may be a still screen: it has no audio, and its source is not known to be away.
    func mayStandStill(_ gaps: StreamGaps?) -> Bool {
        gaps?.takeReports(after: &reportCount, into: &reports)
        return !finder.hasAudio && gaps?.awaitsEnd != true && !reports.contains(where: \.cause.isAbsence)
    }

    /// Packets are about to be taken, of which `first` is the first. It may follow an outage that has ended a file.
    func begin(with first: borrowing Packet, followsOutage: Bool, context: borrowing StageContext) {
        let now = context.now
        context.gaps?.takeReports(after: &reportCount, into: &reports)
        // Joining a running stream is no gap.
        if lastTime == nil { reports.removeAll { $0.cause.isAbsence && $0.length ?? .zero == .zero } }
        timing = context.gaps?.timing ?? .stored
        if timing == .stored, context.position?.isPaced == true { timing = .live }
        silence = timing == .stored ? .zero : now - (lastTime ?? now)
        let delay = timing == .received ? now - first.info.liveArrival(isReceived: true, now: now) : .zero
        ledger.noteArrival(timing: timing, delay: delay, isFirst: lastTime == nil || followsOutage)
        if timing != .segmented, silence >= Self.outageTimeout { endSilence(now: now) }
        lastTime = now
        guard finder.expectedCause != nil, timing != .stored, now >= segmentDeadline ?? now else { return }
        endSegmentGap()
    }

    /// The packets just before a long silence may have been the rest of a stream that had stopped earlier.
    private func endSilence(now: Instant) {
        let start = now - silence
        let former = exchange(&longSilence, with: (silence, now))
        if let pause = earlyPause.take(), start - pause < Self.tailLength * 3 {
            reports.removeAll(where: \.cause.isAbsence)
            return notePause()
        }
        finder.noteSilence(silence.count / 1000)
        if let former, start - former.end < Self.tailLength, finder.hasAudio,
            reports.contains(where: { $0.cause == .outage })
        {
            silence = now - former.end + former.length
        }
    }

    private func notePause() {
        finder.findings.append(GapFinder.Finding(cause: .pause, length: silence.count / 1000))
        finder.restart()
    }

    /// The frames up to the next keyframe are lost, since a new demuxer begins after a silence.
    func noteNewDemuxer() {
        guard !reports.contains(where: \.cause.isAbsence) else { return }
        finder.note(.outage, length: silence.count / 1000)
    }

    /// The stream is remuxed, which leaves out its scrambled parts.
    func noteRemuxing() { finder.losesScrambled = true }

    /// Looks at the next `packet`, whose bytes may be a transport stream and may go to `pipe`.
    @inline(__always)
    func take(_ packet: borrowing Packet, pipe: BytePipe? = nil) {
        if !reports.isEmpty { takeReports(upTo: packet.info.arrival) }
        finder.take(packet.bytes)
        if !finder.findings.isEmpty { enterFindings(behind: pipe) }
    }

    /// Looks at the next `event`, whose packet has this `arrival`.
    func take(_ event: FrameEvent, arrival: Instant) {
        if !reports.isEmpty { takeReports(upTo: arrival) }
        finder.take(event)
        if !finder.findings.isEmpty { enterFindings(behind: nil) }
    }

    /// The input has ended or was stopped. If it `isOverdue`, the recording has not reached its duration.
    func finish(isOverdue: Bool, pipe: BytePipe?, context: borrowing StageContext) {
        guard let lastTime, !ledger.isFinal else { return }
        context.gaps?.takeReports(after: &reportCount, into: &reports)
        silence = timing == .stored ? .zero : context.now - lastTime
        let hasEnded = reports.contains { $0.cause == .pause }
        reports.removeAll { hasEnded && $0.cause.isAbsence }
        takeReports(upTo: .distantFuture)
        endSegmentGap()
        if context.gaps?.hasSourceFailed == true, !hasBeenCut, !hasEnded {
            finder.note(.cut, length: silence.count / 1000)
        } else if !hasEnded, silence >= Self.outageTimeout, isOverdue || context.gaps?.awaitsEnd == true {
            finder.note(.outage, length: silence.count / 1000)
        }
        enterFindings(behind: pipe)
        ledger.noteEnd()
    }

    @inline(never)
    private func takeReports(upTo arrival: Instant) {
        func isDue(_ report: StreamGaps.Report) -> Bool { report.arrival <= arrival || arrival == .zero }
        let hasPaused = reports.contains { $0.cause == .pause && isDue($0) }
        for report in reports where isDue(report) && !(hasPaused && report.cause.isAbsence) {
            hasBeenCut = hasBeenCut || report.cause == .cut
            guard report.cause == .segment else {
                finder.note(
                    report.cause, length: (report.length ?? (hasPaused ? .zero : silence)).count / 1000)
                continue
            }
            finder.expectedCause = .segment
            segmentDeadline = lastTime.map { $0 + Self.segmentLead }
        }
        reports.removeAll(where: isDue)
        guard hasPaused else { return }
        // What follows at once may be the stream's last frames. The pause is then noted when its length is known.
        (earlyPause, longSilence) = (timing != .stored && silence < Self.outageTimeout ? lastTime : nil, nil)
        if earlyPause == nil { notePause() } else { finder.restart() }
    }

    private func endSegmentGap() {
        finder.expectedCause = nil
        if segmentDeadline.take() != nil { finder.note(.segment, length: 0) }
    }

    @inline(never)
    private func enterFindings(behind pipe: BytePipe?) {
        for finding in finder.findings {
            if finding.cause == .segment { segmentDeadline = nil }
            ledger.add(finding, behind: pipe)
        }
        finder.findings.removeAll(keepingCapacity: true)
    }
}
