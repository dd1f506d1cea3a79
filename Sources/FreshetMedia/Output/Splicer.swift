import FreshetCore
import FreshetWire

/// Joins the transport streams of one muxer after the other into one: continuity counters go on, the PCR never goes
/// back, and a constant rate stays exact. Before the first splice every byte passes as it is.
final class Splicer: MuxedBytes {
    /// A PCR that differs by more than this from what is expected is a gap in the source, not an effect of the splice.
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

    /// What follows is from a new muxer.
    func splice() {
        isSpliced = true
        filler?.beginProgram()
    }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Int32 {
        partial.append(contentsOf: bytes)
        let count = partial.count / TSPacket.byteCount * TSPacket.byteCount
        defer { partial.removeFirst(count) }
        // One packet at a time where there is a filler: the references that it adds bound the muxer's next one.
        for offset in stride(from: 0, to: count, by: TSPacket.byteCount) {
            guard let packet = TSPacket(parsing: partial.span.bytes, at: offset) else { continue }
            append(packet, at: offset)
            if filler != nil || offset + TSPacket.byteCount == count {
                let code = joined.withUnsafeBytes { filler?.pass($0, to: output) ?? output.write($0) }
                joined.removeAll(keepingCapacity: true)
                if code < 0 { return code }
            }
        }
        return 0
    }

    private func append(_ packet: TSPacket, at offset: Int) {
        if packet.pid == TSPacket.nullPID, surplus > 0 {
            surplus -= 1
            return
        }
        let ticks = packet.flags.contains(.hasClockReference) ? place(packet.clockReference) : nil
        let start = joined.count
        joined.append(contentsOf: partial[offset..<offset + TSPacket.byteCount])
        packetCount += 1
        let pid = Int(packet.pid)
        guard isSpliced, packet.pid != TSPacket.nullPID else {
            counters[pid] = packet.continuityCounter
            return
        }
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
        guard isSpliced, let last = filler?.last ?? reference else {
            if muxRate == 0 || reference == nil { (reference, packetCount) = (ticks, 0) }
            return ticks
        }
        let lead = ClockReference.step(from: ticks, to: muxRate > 0 ? constantRateClock(from: last) : last)
        if abs(lead) > Splicer.toleranceTicks || (muxRate == 0 && lead < 0) {
            (reference, packetCount, surplus) = (ticks, 0, 0)
            return ticks
        }
        if muxRate == 0 {
            // One tick of 90 kHz later.
            let next = (last + 300) % ClockReference.modulus
            reference = next
            return next
        }
        surplus = Int(Int128(lead) * Int128(muxRate) / Int128(Splicer.packetTicks))
        while surplus < 0 {
            joined +=
                [TSPacket.syncByte, 0x1F, 0xFF, 0x10] + repeatElement(0xFF, count: TSPacket.byteCount - 4)
            packetCount += 1
            surplus += 1
        }
        return constantRateClock(from: last)
    }

    /// Ticks that a packet takes at one bit per second.
    private static let packetTicks = Int64(TSPacket.byteCount * 8) * MediaTime.ticksPerSecond

    private func constantRateClock(from first: Int64) -> Int64 {
        let elapsed = Int128(packetCount) * Int128(Splicer.packetTicks) / Int128(muxRate)
        return Int64((Int128(first) + elapsed) % Int128(ClockReference.modulus))
    }
}
