import FreshetCore
import FreshetWire

/// Joins the transport streams of one muxer after the other into one: continuity counters go on, the PCR never goes
/// back, and a constant rate stays exact.
final class Splicer: MuxedBytes {
    /// At a constant rate, a PCR that is further than this from what is expected is a gap in the source.
    private static let toleranceTicks = 10 * MediaTime.ticksPerSecond

    /// `nil` for a variable rate.
    private let rate: PacketRate?
    private let output: MuxedBytes
    private var filler: ClockFiller?
    private var isSpliced = false
    private var stamper = PacketStamper()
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
        rate = muxRate == 0 ? nil : PacketRate(bitsPerSecond: muxRate)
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
        stamper.stamp(packet, in: &joined, at: start, clock: ticks)
    }

    /// The PCR to write for the muxer's `ticks`. At a constant rate, adds the null packets that are missing before it.
    private func place(_ ticks: Int64) -> Int64 {
        guard let last = reference else { return restart(at: ticks) }
        guard let rate else {
            // The PCR of a late frame is one tick of 90 kHz after the last.
            let rises = ClockReference.step(from: last, to: ticks) > 0
            return restart(at: rises ? ticks : (last + 300) % ClockReference.modulus)
        }
        guard isSpliced else { return ticks }
        var clock: Int64 { (last + rate.ticks(ofPackets: packetCount)) % ClockReference.modulus }
        let lead = ClockReference.step(from: ticks, to: clock)
        if abs(lead) > Splicer.toleranceTicks { return restart(at: ticks) }
        surplus = rate.packetCount(in: lead)
        while surplus < 0 {
            joined += TSPacket.nullBytes
            packetCount += 1
            surplus += 1
        }
        return clock
    }

    private func restart(at ticks: Int64) -> Int64 {
        reference = ticks
        packetCount = 0
        surplus = 0
        return ticks
    }
}
