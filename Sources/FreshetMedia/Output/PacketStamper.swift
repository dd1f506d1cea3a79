import FreshetCore
import FreshetWire

/// Gives the packets of a transport stream that was put together from several their continuity counters and PCRs.
struct PacketStamper {
    private var counters = [UInt8](repeating: 15, count: 8192)

    /// Sets the counter of `packet`, which is at `offset` of `bytes`, and its PCR if there is a `clock`.
    mutating func stamp(_ packet: TSPacket, in bytes: inout [UInt8], at offset: Int, clock: Int64?) {
        guard packet.pid != TSPacket.nullPID else { return }
        let pid = Int(packet.pid)
        // A packet without payload repeats the counter (ISO/IEC 13818-1 §2.4.3.3).
        if packet.flags.contains(.hasPayload) { counters[pid] = (counters[pid] + 1) & 15 }
        bytes[offset + 3] = bytes[offset + 3] & 0xF0 | counters[pid]
        guard let clock else { return }
        bytes.withUnsafeMutableBytes {
            var span = $0.mutableBytes
            ClockReference.write(clock, into: &span, at: offset + 6)
        }
    }
}

/// Converts between packets and ticks of 27 MHz at a constant bit rate.
struct PacketRate {
    /// Ticks that a packet takes at one bit per second.
    private static let packetTicks = Int128(TSPacket.byteCount * 8) * Int128(MediaTime.ticksPerSecond)

    let bitsPerSecond: Int

    func ticks(ofPackets count: Int) -> Int64 {
        Int64(Int128(count) * PacketRate.packetTicks / Int128(bitsPerSecond))
    }

    func packetCount(in ticks: Int64) -> Int {
        Int(Int128(ticks) * Int128(bitsPerSecond) / PacketRate.packetTicks)
    }
}
