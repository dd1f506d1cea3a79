import FreshetCore
import FreshetWire

/// Writes the TS packets of a smoothed stream, one ``PCRInterval`` after the other. It sets their PCRs and continuity
/// counters, and repeats the tables while a large frame holds them up.
struct IntervalWriter {
    /// What the datagram of a packet must know of it.
    struct Written {
        /// The media time at which it leaves, in ticks of 27 MHz.
        var departure: Int64
        var flags: PacketFlags
    }

    /// The media time of the input that the PCR has reached, and the one at which the next interval leaves.
    private(set) var time: Int64
    private(set) var departure: Int64
    private var clock: ProgramState.Clock
    private var isJump = false
    private var current: PCRInterval?
    /// How many packets of each kind the current interval has had.
    private var done = (all: 0, video: 0, other: 0, tables: 0)
    private var tables: ProgramReader
    private var repeatedTables: [UInt8] = []
    private var lastTables: Int64

    /// A writer whose first packet leaves at the media time `start`, with a PCR that is `delay` behind the input's.
    init(clock: ProgramState.Clock, tables: ProgramReader, start: Int64, delay: Int64) {
        self.clock = clock
        self.tables = tables
        time = start - delay
        departure = start
        lastTables = time
    }

    /// How far the stream's clock is behind that of the input.
    var delay: Int64 { departure - time }

    /// True when ``writeNext(from:into:)`` has a packet. Tables between two intervals go first, so that video has the PCR.
    mutating func hasPacket(in buffer: inout SmoothingBuffer) -> Bool {
        if current != nil { return true }
        while !buffer.boundaries.isEmpty, buffer.boundaries[0].videoCount == buffer.video.removedCount {
            guard buffer.boundaries[0].precedingCount <= buffer.others.removedCount,
                let boundary = buffer.boundaries.popFirst()
            else { return false }
            clock = boundary.clock
            isJump = isJump || boundary.isJump
        }
        return buffer.video.hasTable(before: time + SmoothingLimits.interval / 2)
    }

    /// The next interval, with its carrier and tables chosen. It needs a plan, and then ``begin(_:)``.
    mutating func nextInterval(in buffer: inout SmoothingBuffer) -> PCRInterval {
        var interval = PCRInterval(start: time)
        buffer.closeFrame(dueBy: interval.end)
        let boundary = buffer.boundaries.isEmpty ? nil : buffer.boundaries[0]
        if boundary?.videoCount != buffer.video.removedCount,
            buffer.video.reserveReference(pid: clock.pid, before: interval.end)
        {
            interval.carrier = .video
        } else if boundary?.otherCount != buffer.others.removedCount,
            buffer.others.hasReference(pid: clock.pid),
            buffer.others.count(before: interval.end) > 0
        {
            interval.carrier = .other
        }
        if time - lastTables >= SmoothingLimits.tableInterval {
            repeatedTables = tables.tables
            interval.tableCount = repeatedTables.count / TSPacket.byteCount
        }
        return interval
    }

    mutating func begin(_ interval: PCRInterval) {
        current = interval
        done = (0, 0, 0, 0)
    }

    /// Appends the next TS packet to `datagram`.
    mutating func writeNext(from buffer: inout SmoothingBuffer, into datagram: inout Packet) -> Written {
        let offset = datagram.byteCount
        guard let interval = current else {
            buffer.video.give(into: &datagram, at: time)
            let flags = complete(&datagram, from: offset, at: time, counters: &buffer.counters)
            return Written(departure: departure, flags: flags)
        }
        let count = Int64(interval.packetCount)
        let now = time + interval.clockStep * Int64(done.all) / count
        let leaving = departure + interval.duration * Int64(done.all) / count
        append(of: interval, from: &buffer, to: &datagram, at: now)
        let flags = complete(&datagram, from: offset, at: now, counters: &buffer.counters)
        done.all += 1
        if done.all == interval.packetCount {
            time += interval.clockStep
            departure += interval.duration
            current = nil
        }
        return Written(departure: leaving, flags: flags)
    }

    private mutating func append(
        of interval: PCRInterval, from buffer: inout SmoothingBuffer, to datagram: inout Packet, at now: Int64
    ) {
        if done.all == 0, interval.carrier == .added {
            return datagram.append(byteCount: TSPacket.byteCount) {
                ClockReference.writePacket(pid: clock.pid, continuityCounter: 0, ticks: 0, into: &$0)
            }
        }
        if done.all > 0, done.tables < interval.tableCount {
            let start = done.tables * TSPacket.byteCount
            let offset = datagram.byteCount + 3
            datagram.append(
                RawSpan(_elements: repeatedTables.span).extracting(start..<start + TSPacket.byteCount))
            // A payload, and a step of one.
            datagram.modify { $0.write(0x11 as UInt8, at: offset) }
            done.tables += 1
            return
        }
        // Audio is spread evenly, since a decoder's transport buffer holds only a few of its packets.
        let isVideoBehind =
            done.other >= interval.overdueCount
            && (2 * done.video + 1) * interval.otherCount <= (2 * done.other + 1) * interval.videoCount
        if done.all == 0 ? interval.carrier == .video : isVideoBehind && done.video < interval.videoCount {
            buffer.video.give(into: &datagram, at: now)
            done.video += 1
        } else {
            buffer.others.give(into: &datagram)
            done.other += 1
        }
    }

    /// Sets the continuity counter and the PCR of the packet at `offset`, and returns the flags for its datagram.
    private mutating func complete(
        _ datagram: inout Packet, from offset: Int, at now: Int64, counters: inout ContinuitySteps
    ) -> PacketFlags {
        let control = datagram.bytes.uint8(at: offset + 3)
        let counter = counters.counter(of: TSPacket.pid(of: datagram.bytes, at: offset), step: control & 0x0F)
        datagram.modify { $0.write(control & 0xF0 | counter, at: offset + 3) }
        guard let packet = TSPacket(parsing: datagram.bytes, at: offset) else { return [] }
        if tables.wants(packet) {
            var hasMap = false
            tables.take(packet, bytes: datagram.bytes, at: offset) { _ in hasMap = true }
            if hasMap { lastTables = now }
        }
        var flags: PacketFlags = isKeyframe(packet, in: datagram.bytes, at: offset) ? .isKeyframe : []
        guard packet.pid == clock.pid, packet.flags.contains(.hasClockReference) else { return flags }
        let marks = datagram.bytes.uint8(at: offset + 5) & 0x7F | (isJump ? 0x80 : 0)
        let value = now + clock.offset
        datagram.modify {
            $0.write(marks, at: offset + 5)
            ClockReference.write(value, into: &$0, at: offset + 6)
        }
        flags.insert(.hasClockReference)
        if exchange(&isJump, with: false) { flags.formUnion([.isDiscontinuity, .hasMarker]) }
        return flags
    }

    private func isKeyframe(_ packet: TSPacket, in bytes: RawSpan, at offset: Int) -> Bool {
        guard packet.flags.contains(.isRandomAccess) else { return false }
        let payload = bytes.extracting(offset + packet.payloadOffset..<offset + TSPacket.byteCount)
        return PESHeader(parsing: payload)?.isVideo ?? (packet.pid == clock.pid)
    }
}
