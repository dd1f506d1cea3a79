import FreshetCore
import FreshetWire

/// Joins the transport streams of one muxer after the other into one: continuity counters go on, the PCR never goes
/// back, and a constant rate stays exact.
final class Splicer: MuxedBytes {
    /// At a constant rate, a PCR that is further than this from what is expected is a gap in the source.
    private static let toleranceTicks = 10 * MediaTime.ticksPerSecond

    private let muxRate: Int
    private let output: MuxedBytes
    private var filler: ClockFiller?
    private var isSpliced = false
    private var counters = [UInt8](repeating: 15, count: 8192)
    /// The start of a packet that a write has ended in.
    private var partial: [UInt8] = []
    private var joined: [UInt8] = []
    /// At a constant rate: the first PCR, and the packets since. Else the last PCR.
    private var reference: Int64?
    private var packetCount = 0
    /// At a constant rate: by how many packets the output is ahead of the muxer's own clock.
    private var surplus = 0

    /// A splicer into `output`, by way of `filler` where there is one.
    init(muxRate: Int, filler: ClockFiller?, into output: MuxedBytes) {
        self.muxRate = muxRate
        self.filler = filler
        self.output = output
    }

    /// What follows is from a new muxer, which has video and audio on `playedPIDs`.
    func begin(playedPIDs: [UInt16]) {
        isSpliced = reference != nil
        filler?.beginProgram(playedPIDs: playedPIDs)
    }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Int32 {
        partial.append(contentsOf: bytes)
        let count = partial.count / TSPacket.byteCount * TSPacket.byteCount
        partial.withUnsafeBytes { append(packets: $0, fills: filler != nil) }
        partial.removeFirst(count)
        defer { joined.removeAll(keepingCapacity: true) }
        return joined.isEmpty ? 0 : joined.withUnsafeBytes(output.write)
    }

    private func append(packets: UnsafeRawBufferPointer, fills: Bool) {
        for offset in stride(from: 0, through: packets.count - TSPacket.byteCount, by: TSPacket.byteCount) {
            let bytes = UnsafeRawBufferPointer(rebasing: packets[offset..<offset + TSPacket.byteCount])
            guard let packet = TSPacket(parsing: bytes.bytes) else { continue }
            if fills, let added = filler?.packets(before: packet, bytes: bytes.bytes), !added.isEmpty {
                added.withUnsafeBytes { append(packets: $0, fills: false) }
            }
            append(packet, bytes: bytes)
        }
    }

    private func append(_ packet: TSPacket, bytes: UnsafeRawBufferPointer) {
        if packet.pid == TSPacket.nullPID, surplus > 0 {
            surplus -= 1
            return
        }
        let ticks = packet.flags.contains(.hasClockReference) ? place(packet.clockReference) : nil
        let start = joined.count
        joined.append(contentsOf: bytes)
        packetCount += 1
        let pid = Int(packet.pid)
        if packet.pid == TSPacket.nullPID { return }
        // A packet without payload repeats the counter (ISO/IEC 13818-1 §2.4.3.3).
        if packet.flags.contains(.hasPayload) { counters[pid] = (counters[pid] + 1) & 15 }
        joined[start + 3] = joined[start + 3] & 0xF0 | counters[pid]
        guard let ticks else { return }
        joined.withUnsafeMutableBytes {
            var span = $0.mutableBytes
            ClockReference.write(ticks, into: &span, at: start + 6)
        }
    }

    /// The PCR to write for the muxer's `ticks`. At a constant rate, adds the null packets that are missing before it.
    private func place(_ ticks: Int64) -> Int64 {
        guard let last = reference else { return restart(at: ticks) }
        if muxRate == 0 {
            // The PCR of a late frame is one tick of 90 kHz after the last.
            let rises = ClockReference.step(from: last, to: ticks) > 0
            return restart(at: rises ? ticks : (last + 300) % ClockReference.modulus)
        }
        guard isSpliced else { return ticks }
        let lead = ClockReference.step(from: ticks, to: constantRateClock(from: last))
        if abs(lead) > Splicer.toleranceTicks { return restart(at: ticks) }
        surplus = Int(Int128(lead) * Int128(muxRate) / Int128(Splicer.packetTicks))
        while surplus < 0 {
            joined +=
                [TSPacket.syncByte, 0x1F, 0xFF, 0x10] + repeatElement(0xFF, count: TSPacket.byteCount - 4)
            packetCount += 1
            surplus += 1
        }
        return constantRateClock(from: last)
    }

    private func restart(at ticks: Int64) -> Int64 {
        reference = ticks
        packetCount = 0
        surplus = 0
        return ticks
    }

    /// Ticks that a packet takes at one bit per second.
    private static let packetTicks = Int64(TSPacket.byteCount * 8) * MediaTime.ticksPerSecond

    private func constantRateClock(from first: Int64) -> Int64 {
        let elapsed = Int128(packetCount) * Int128(Splicer.packetTicks) / Int128(muxRate)
        return Int64((Int128(first) + elapsed) % Int128(ClockReference.modulus))
    }
}
