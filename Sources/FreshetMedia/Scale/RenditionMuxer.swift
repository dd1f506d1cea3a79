import FreshetWire

/// Writes a rendition's transport stream: the source's packets, with each video frame replaced where it stands.
///
/// So all renditions have the same PIDs, clock, audio and decoding times, and can be spliced at any keyframe.
struct RenditionMuxer {
    /// A video frame of the source. Its times are 90 kHz ticks on a timeline without jumps.
    struct Slot {
        var decodeTime: Int64
        var presentationTime: Int64
        /// What was added to the source's times to make that line.
        var shift: Int64 = 0
        var isKeyframe = false
        /// The PCR in its first packet.
        var clock: Int64?
        var isDiscontinuity = false
        /// The other packets up to the next frame.
        var following: [UInt8] = []
    }

    /// More frames than any decoder holds back. An older slot stays empty.
    private static let slotLimit = 40

    /// The stream so far, until it is taken.
    var output: [UInt8] = []
    /// The video's PID.
    var pid: UInt16
    private var slots: [Slot] = []
    private var counter: UInt8 = 0x0F
    private var last: Slot?

    /// A muxer of a stream whose video has `pid`.
    init(pid: UInt16) { self.pid = pid }

    /// True once it has written a frame.
    var hasBegun: Bool { last != nil }

    /// Copies whole transport packets. Those of the video's PID must have no payload.
    mutating func copy(_ packets: [UInt8]) {
        if slots.isEmpty { write(copied: packets) } else { slots[slots.count - 1].following += packets }
    }

    /// A video frame of the source begins.
    mutating func open(_ slot: Slot) {
        slots.append(slot)
        if slots.count > RenditionMuxer.slotLimit { skip(1) }
    }

    /// Writes the next coded frame into the oldest slot. A keyframe takes that of the source's, if it is still open.
    mutating func place(_ frame: [UInt8], time: Int64, isKeyframe: Bool) {
        if isKeyframe, let own = slots.firstIndex(where: { $0.presentationTime == time }) { skip(own) }
        var slot = Slot(
            decodeTime: (last?.decodeTime ?? time) + 1, presentationTime: time, shift: last?.shift ?? 0)
        // A picture that shares the PES packet of another has no slot of its own.
        if let next = slots.first, last == nil || next.decodeTime <= time { slot = slots.removeFirst() }
        (slot.decodeTime, slot.presentationTime, slot.isKeyframe) = (
            min(slot.decodeTime, time), time, isKeyframe
        )
        write(pes: RenditionMuxer.header(of: slot, byteCount: frame.count) + frame, slot)
        write(copied: slot.following)
        last = slot
    }

    /// No frame comes for the open slots.
    mutating func skipAll() { skip(slots.count) }

    private mutating func skip(_ count: Int) {
        for slot in slots.prefix(count) {
            if let clock = slot.clock { write(copied: ClockReference.packet(pid: pid, ticks: clock)) }
            write(copied: slot.following)
        }
        slots.removeFirst(count)
    }

    private static func bytes(_ count: Int, _ fill: (inout MutableRawSpan) -> Void) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        var span = bytes.mutableSpan
        var raw = span.mutableBytes
        fill(&raw)
        return bytes
    }

    /// The PES header of a frame (ISO/IEC 13818-1 §2.4.3.6).
    private static func header(of slot: Slot, byteCount: Int) -> [UInt8] {
        let hasBoth = slot.decodeTime != slot.presentationTime
        let count = hasBoth ? 19 : 14
        return bytes(count) { bytes in
            bytes.write(0x0000_01E0 as UInt32, at: 0)
            bytes.write(UInt16(exactly: count - 6 + byteCount) ?? 0, at: 4)
            bytes.write(hasBoth ? 0x84C0 : 0x8480 as UInt16, at: 6)
            bytes.write(UInt8(count - 9), at: 8)
            PESHeader.writeTime(
                slot.presentationTime - slot.shift, mark: hasBoth ? 3 : 2, into: &bytes, at: 9)
            if hasBoth { PESHeader.writeTime(slot.decodeTime - slot.shift, mark: 1, into: &bytes, at: 14) }
        }
    }

    private mutating func write(pes: [UInt8], _ slot: Slot) {
        var rest = pes[...]
        let flags: UInt8 =
            (slot.isDiscontinuity ? 0x80 : 0) | (slot.isKeyframe ? 0x40 : 0) | (slot.clock == nil ? 0 : 0x10)
        let clock = slot.clock.map { ticks in
            RenditionMuxer.bytes(6) { ClockReference.write(ticks, into: &$0, at: 0) }
        }
        // The adaptation field, with its length byte.
        var field: [UInt8] = flags == 0 ? [] : [0, flags] + (clock ?? [])
        while !rest.isEmpty {
            let count = min(rest.count, 184 - field.count)
            while field.count < 184 - count { field.append(field.count < 2 ? 0 : 0xFF) }
            if !field.isEmpty { field[0] = UInt8(field.count - 1) }
            counter = (counter + 1) & 0x0F
            output += [
                TSPacket.syncByte, UInt8(pid >> 8) | (rest.startIndex == 0 ? 0x40 : 0), UInt8(pid & 0xFF),
                (field.isEmpty ? 0x10 : 0x30) | counter,
            ]
            output += field
            output += rest.prefix(count)
            (rest, field) = (rest.dropFirst(count), [])
        }
    }

    private mutating func write(copied packets: [UInt8]) {
        let start = output.count
        output += packets
        for offset in stride(from: start, to: output.count, by: TSPacket.byteCount)
        where UInt16(output[offset + 1] & 0x1F) << 8 | UInt16(output[offset + 2]) == pid {
            output[offset + 3] = output[offset + 3] & 0xF0 | counter
        }
    }
}
