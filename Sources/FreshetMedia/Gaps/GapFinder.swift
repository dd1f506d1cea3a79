import FreshetCore
import FreshetWire

/// Finds the gaps of a stream by its continuity counters and timestamps, and by what the stages before have reported.
///
/// One gap may be found several times; ``RecordMark`` merges those. Times are in microseconds.
final class GapFinder {
    /// A gap before the packet or the frame that is being looked at.
    struct Finding: Equatable {
        var cause: GapCause
        var length: Int64 = 0
        /// The stream's timestamps leave room for it, so a file pauses for as long.
        var isKept = false
        /// One track lacks it, so the file has played through it already.
        var isPast = false
    }

    /// The bits of a PID's state, beside its last counter.
    private static let endsUnit: UInt8 = 0x10
    private static let uncounted: UInt8 = 0x20
    /// A PAT that may be the first of a muxer has come since the PID's last packet.
    private static let followsFirstTable: UInt8 = 0x40
    private static let unwatched: UInt8 = 0xFF
    /// Signs that are so close to each other are of one gap.
    private static let reach: Int64 = 1_000_000

    /// What was found, until it is taken.
    var findings: [Finding] = []
    /// Why the clocks would skip here or soon after: a demuxer has missed a segment, or another file begins.
    var expectedCause: GapCause?
    /// True when a scrambled frame counts as missing.
    var losesScrambled = false
    /// By PID. Only those of video and audio are watched.
    private let states = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 8192)
    @exclusivity(unchecked) private var steps = ClockSteps()
    private var format = MediaFormat([], .init(mayJump: true))
    /// Where a counter has last jumped or a loss was reported, and whether a muxer that restarts would explain that.
    private var suspicion: (position: Int64, mayBeRestart: Bool)?
    /// The last skip of the clocks that nothing has shown to be a gap.
    private var unexplained: (position: Int64, length: Int64)?
    /// The last time that a live stream was silent for a second or more.
    private var silence: (position: Int64, length: Int64)?

    init() {
        states.initialize(repeating: Self.unwatched)
        findings.reserveCapacity(16)
    }

    deinit { states.deallocate() }

    var hasAudio: Bool { steps.hasAudio }

    /// Another stream begins, which has its own clocks and counters.
    func restart() {
        steps.restart()
        states.update(repeating: Self.unwatched)
        (suspicion, unexplained, silence) = (nil, nil, nil)
    }

    /// A stream that comes in real time has been silent for `length`.
    func noteSilence(_ length: Int64) { if length >= Self.reach { silence = (steps.position, length) } }

    /// Something is known to be missing here.
    func note(_ cause: GapCause, length: Int64) {
        add(
            Finding(
                cause: cause, length: length, isKept: cause == .loss && length <= MonotonicTimeline.jumpLimit)
        )
        suspect(mayBeRestart: false)
    }

    // MARK: Frames

    func take(_ event: FrameEvent) {
        if case .format(let next) = event {
            if !next.tracks.elementsEqual(format.tracks, by: ===) { steps.restart() }
            format = next
        }
        guard case .frame(let sample) = event, format.tracks[sample.track].movesClock else { return }
        let frame = TrackFrame(sample, in: format)
        let step = steps.take(frame.time, of: frame.stream, isAudio: frame.track.isAudio) { $1 - $0 }
        judge(step, isAnnounced: sample.followsPause)
    }

    // MARK: A transport stream

    /// Takes whole TS packets. Other bytes are passed over.
    func take(_ bytes: RawSpan) {
        guard bytes.byteCount % TSPacket.byteCount == 0 else { return }
        for offset in stride(from: 0, to: bytes.byteCount, by: TSPacket.byteCount) {
            let header = bytes.uint32(at: offset)
            // Most packets only continue a payload.
            if header & 0xFFC0_0030 == 0x4700_0010 {
                let (pid, counter) = (Int(header >> 8 & 0x1FFF), UInt8(header & 15))
                if states[pid] == Self.unwatched { continue }
                if states[pid] & ~(Self.endsUnit | Self.followsFirstTable) == (counter &- 1) & 15 {
                    states[pid] = counter
                    continue
                }
            }
            inspect(bytes.extracting(offset..<offset + TSPacket.byteCount))
        }
    }

    @inline(never)
    private func inspect(_ bytes: RawSpan) {
        guard let packet = TSPacket(parsing: bytes), packet.pid != TSPacket.nullPID else { return }
        let pid = Int(packet.pid)
        if packet.flags.contains(.hasTransportError) {
            if states[pid] != Self.unwatched { note(.loss, length: 0) }
            return
        }
        if packet.pid == TSPacket.programAssociationPID, packet.continuityCounter <= 1 {
            for pid in states.indices { states[pid] |= Self.followsFirstTable }
        }
        let isAnnounced = packet.flags.contains(.isDiscontinuity)
        if isAnnounced, states[pid] != Self.unwatched { states[pid] = Self.uncounted }
        if packet.flags.contains(.hasClockReference) {
            if isAnnounced { forgetCounters() }
            _ = take(packet.clockReference / 300, of: 8192 + pid, isAudio: false, isAnnounced: isAnnounced)
        }
        var step = ClockSteps.Step.usual
        let header = packet.flags.contains(.startsUnit) ? PESHeader(leniently: packet, bytes: bytes) : nil
        if let header, let time = header.time, header.isPlayed(in: packet, bytes: bytes) {
            step = take(time, of: pid, isAudio: !header.isVideo, isAnnounced: isAnnounced)
            if states[pid] == Self.unwatched { states[pid] = Self.uncounted }
        } else if packet.scrambling != 0, losesScrambled {
            if states[pid] != Self.unwatched, packet.flags.contains(.startsUnit) {
                note(.scrambled, length: 0)
            }
        } else if packet.scrambling != 0, states[pid] == Self.unwatched {
            states[pid] = Self.uncounted
        }
        if states[pid] != Self.unwatched, bytes.uint8(at: 3) & 0x10 != 0 {
            count(packet, bytes: bytes, after: step)
        }
    }

    private func take(_ ticks: Int64, of id: Int, isAudio: Bool, isAnnounced: Bool) -> ClockSteps.Step {
        let step = steps.take(ticks, of: id, isAudio: isAudio) { PlayedTime.step(from: $0, to: $1) * 100 / 9 }
        judge(step, isAnnounced: isAnnounced)
        return step
    }

    /// Between two whole PES packets, a counter also jumps at a splice, and where a muxer starts again with 0 or 1.
    private func count(_ packet: TSPacket, bytes: RawSpan, after step: ClockSteps.Step) {
        let (state, counter) = (states[Int(packet.pid)], packet.continuityCounter)
        defer { states[Int(packet.pid)] = counter | (packet.hasStuffing(bytes) ? Self.endsUnit : 0) }
        guard state & Self.uncounted == 0, (counter &- state) & 15 > 1 else { return }
        guard packet.flags.contains(.startsUnit) else { return note(.loss, length: 0) }
        let mayBeRestart = counter <= 1 && state & Self.followsFirstTable != 0
        if !mayBeRestart, state & Self.endsUnit == 0 || step.isLong { return note(.loss, length: 0) }
        suspect(mayBeRestart: mayBeRestart)
    }

    private func forgetCounters() {
        for pid in states.indices where states[pid] != Self.unwatched { states[pid] = Self.uncounted }
    }

    // MARK: Judging

    private func isNear(_ position: Int64?) -> Bool {
        position.map { steps.position - $0 < Self.reach } ?? false
    }

    private func suspect(mayBeRestart: Bool) {
        let wasSure = isNear(suspicion?.position) && suspicion?.mayBeRestart == false
        suspicion = (steps.position, mayBeRestart && !wasSure)
        if let skip = unexplained.take(), isNear(skip.position) {
            judge(skip: skip.length, isAnnounced: false)
        }
    }

    @inline(__always)
    private func judge(_ step: ClockSteps.Step, isAnnounced: Bool) {
        if case .skip(let length) = step { judge(skip: length, isAnnounced: isAnnounced) }
        if expectedCause == .segment, case .long(let length) = step, length >= ClockSteps.shortestSkip {
            add(Finding(cause: .segment, length: length, isPast: true))
        }
    }

    /// The clocks skip `length`. That may also be a still picture, a splice, or a source that plays its file again.
    private func judge(skip length: Int64, isAnnounced: Bool) {
        let isJump = length < 0 || format.medium.mayJump && length > MonotonicTimeline.jumpLimit
        let suspicion = isNear(suspicion?.position) ? suspicion : nil
        let wait = isNear(silence?.position) ? silence?.length : nil
        let mustRun = steps.hasAudio || suspicion != nil
        if let cause = expectedCause, length > 0 {
            add(Finding(cause: cause, length: length, isKept: cause == .segment && !isJump))
        } else if isJump, let wait, mustRun || length < 0 {
            add(Finding(cause: .outage, length: wait))
        } else if !isAnnounced, isJump ? length > 0 && suspicion?.mayBeRestart == false : mustRun {
            add(Finding(cause: wait == nil ? .loss : .outage, length: length, isKept: !isJump))
        } else if !isAnnounced {
            unexplained = (steps.position, length)
        }
    }

    private func add(_ finding: Finding) {
        findings.append(finding)
        // The other PIDs would show the same gap later, perhaps in the next file.
        forgetCounters()
    }
}
