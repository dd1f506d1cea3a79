import FreshetCore
import FreshetWire

/// Where the clocks, the times and the counters of one pass of a transport stream begin and end.
///
/// Each PID is measured by itself, because the programs of a multiplex have clocks of their own, and because a stream's
/// video may be stored ahead of its audio.
struct PassTimes {
    /// How a pass goes on into the next one, in ticks of 27 MHz.
    struct Seam {
        /// What is added to the times of the next pass, beyond what was added to those of this one.
        var step: Int64
        /// How long this pass lasts.
        var length: Int64
    }

    /// What is known of one PID's presentation times, in ticks of 90 kHz.
    private struct Times {
        /// Subtitles and data are far apart, and do not last until the next ones.
        private static let longestOtherDuration: Int64 = 45_000

        var clock = CounterUnwrapper(bitCount: ClockReference.timestampBitCount)
        var first = Int64.max
        var last = Int64.min
        var count: Int64 = 0
        /// What all PES packets carry and what the last one does, in bytes; 0 for video, whose frames differ in size.
        var byteCount: Int64 = 0
        var lastByteCount: Int64 = 0

        /// When the last PES packet ends. It lasts as the others do on average, less where it holds fewer audio frames.
        var end: Int64 {
            guard count > 1 else { return last }
            let average = (last - first) / (count - 1)
            let others = byteCount - lastByteCount
            guard others > 0 else { return last + average }
            return last + min(average, (last - first) * lastByteCount / others, Times.longestOtherDuration)
        }

        /// Adds the PES packet that begins with `header` and is shown at `shown`.
        mutating func note(_ header: PESHeader, shown: Int64) {
            let time = clock.unwrap(UInt64(shown))
            let carried = header.isVideo ? 0 : max(0, header.packetLength + 6 - header.headerByteCount)
            if time >= last { lastByteCount = Int64(carried) }
            first = min(first, time)
            last = max(last, time)
            count += 1
            byteCount += Int64(carried)
        }
    }

    /// One PID's PCRs.
    private struct Clock {
        let first: Int64
        var last: Int64
        var stepCount: Int64 = 0
        /// The sum of its steps that are no jumps.
        var played: Int64 = 0
        var hasJump = false
    }

    /// A longer step of a PCR is a jump.
    private static let stepLimit = 10 * MediaTime.ticksPerSecond
    /// A PID whose length differs by more from that of the first clock has wrong times, or is not in the whole pass.
    private static let lengthTolerance = 5 * MediaTime.ticksPerSecond
    private static let noCounter: UInt8 = 0xFF

    /// The first and the last version of a PMT.
    private(set) var mapVersions: (first: UInt8, last: UInt8)?
    private var times: [UInt16: Times] = [:]
    private var clocks: [UInt16: Clock] = [:]
    private var firstClockPID: UInt16?
    /// The first and the last continuity counter of each PID's payload.
    private var firstCounters = [UInt8](repeating: PassTimes.noCounter, count: 8192)
    private var lastCounters = [UInt8](repeating: 0, count: 8192)

    private var mainClock: Clock? { firstClockPID.flatMap { clocks[$0] } }
    /// How long the first clock has run.
    var playedTicks: Int64 { mainClock?.played ?? 0 }
    /// When the stream with the most PES packets ends, in ticks of 27 MHz.
    var end: Int64? { times.values.max { $0.count < $1.count }.map { $0.end * 300 } }

    /// Adds the packet in `bytes`, whose header is `packet`.
    mutating func note(_ packet: TSPacket, bytes: RawSpan) {
        if packet.flags.contains(.hasPayload) {
            let pid = Int(packet.pid)
            if firstCounters[pid] == PassTimes.noCounter { firstCounters[pid] = packet.continuityCounter }
            lastCounters[pid] = packet.continuityCounter
        }
        if packet.flags.contains(.hasClockReference) { noteReference(packet) }
        guard packet.beginsClearUnit else { return }
        let payload = bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)
        if let header = PESHeader(parsing: payload) {
            guard let shown = header.presentationTime else { return }
            times[packet.pid, default: Times()].note(header, shown: shown)
        } else if let section = TableSection.first(inPayload: payload),
            section.tableID == TableSection.programMap
        {
            mapVersions = (mapVersions?.first ?? section.version, section.version)
        }
    }

    /// What to add to the continuity counters of `pid` in `next`, so that they go on from this pass.
    func counterStep(of pid: Int, to next: PassTimes) -> UInt8 {
        if firstCounters[pid] == PassTimes.noCounter || next.firstCounters[pid] == PassTimes.noCounter {
            return 0
        }
        return lastCounters[pid] &+ 1 &- next.firstCounters[pid]
    }

    /// The least step with which no PID of `next` overlaps this pass. All programs take the same step, so that none drifts
    /// against the others. `nil` where this pass has no times, or its clock jumps.
    func seam(to next: PassTimes) -> Seam? {
        var steps = times.compactMap { pid, own in next.times[pid].map { (own.end - $0.first) * 300 } }
        guard let clock = mainClock, let nextClock = next.mainClock else {
            return steps.max().flatMap { $0 > 0 ? Seam(step: $0, length: $0) : nil }
        }
        if clock.hasJump { return nil }
        let base = clock.last - nextClock.first
        if steps.isEmpty { steps.append(base + clock.played / max(1, clock.stepCount)) }
        // No PCR may go back or stand still.
        steps += clocks.compactMap { pid, own in next.clocks[pid].map { own.last - $0.first + 300 } }
        let gaps = steps.map { ClockReference.step(from: base.wrappedTicks, to: $0.wrappedTicks) }
        let gap = max(300, gaps.filter { $0 <= PassTimes.lengthTolerance }.max() ?? 0)
        // PTS and DTS count whole ticks of 90 kHz.
        let step = ((base + gap).wrappedTicks + 299) / 300 * 300
        return Seam(step: step, length: clock.played + gap + step - (base + gap).wrappedTicks)
    }

    private mutating func noteReference(_ packet: TSPacket) {
        firstClockPID = firstClockPID ?? packet.pid
        let reference = packet.clockReference
        guard var clock = clocks[packet.pid] else {
            clocks[packet.pid] = Clock(first: reference, last: reference)
            return
        }
        let step = ClockReference.step(from: clock.last, to: reference)
        if (0...PassTimes.stepLimit).contains(step) { clock.played += step } else { clock.hasJump = true }
        clock.stepCount += 1
        clock.last = reference
        clocks[packet.pid] = clock
    }
}

extension Int64 {
    /// These ticks of 27 MHz within the range of a PCR.
    var wrappedTicks: Int64 {
        (self % ClockReference.modulus + ClockReference.modulus) % ClockReference.modulus
    }
}

extension TSPacket {
    /// True when a PES packet or a section begins in this packet, and can be read.
    var beginsClearUnit: Bool { flags.contains(.startsUnit) && scrambling == 0 && payloadByteCount > 0 }
}
