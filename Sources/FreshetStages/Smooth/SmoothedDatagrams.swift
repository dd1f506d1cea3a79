import FreshetCore
import FreshetWire

/// Puts the TS packets of a smoothed stream into RTP packets that continue the numbers and timestamps of the input.
struct SmoothedDatagrams: ~Copyable {
    /// The TS packets in a full datagram.
    var size = 1
    /// What is known of the next datagram before it has a packet.
    private var next: PacketInfo
    private let timestampOffset: UInt32
    private var open: Packet?

    /// A builder whose first datagram takes the place of the one with `info`.
    init(replacing info: PacketInfo) {
        next = info
        next.flags = [.hasSequence, .hasMediaTime]
        next.flags.delivery = info.flags.delivery
        next.isDamaged = false
        next.isRemuxed = true
        timestampOffset = info.rtpTimestamp &- UInt32(truncatingIfNeeded: info.mediaTime.ticks90k)
    }

    /// The TS packets in the datagram that is not yet full.
    var count: Int { open.peek { $0.byteCount / TSPacket.byteCount } ?? 0 }

    /// Lets `write` append a TS packet, and gives the datagram if that fills it. False when there is no space.
    mutating func append(
        into output: inout PacketBatch, context: inout StageContext,
        _ write: (inout Packet) -> IntervalWriter.Written
    ) -> Bool {
        guard !output.isFull, var datagram = open.take() ?? context.allocate() else { return false }
        if datagram.byteCount == 0 {
            datagram.info = next
            datagram.info.arrival = context.now
        }
        let written = write(&datagram)
        // As in `packetize`, a datagram leaves at the time of its first PCR, or else of its first byte.
        let hasFirstReference =
            written.flags.contains(.hasClockReference) && !datagram.info.flags.contains(.hasClockReference)
        if hasFirstReference || datagram.byteCount == TSPacket.byteCount {
            datagram.info.mediaTime = MediaTime(ticks: written.departure)
        }
        datagram.info.flags.formUnion(written.flags)
        open = consume datagram
        return count < size || flush(into: &output)
    }

    /// Gives the datagram that has been begun. False when there is no space.
    mutating func flush(into output: inout PacketBatch) -> Bool {
        if output.isFull { return count == 0 }
        guard var datagram = open.take() else { return true }
        datagram.info.rtpTimestamp =
            timestampOffset &+ UInt32(truncatingIfNeeded: datagram.info.mediaTime.ticks90k)
        datagram.prependRTPHeader()
        output.append(datagram)
        next.extendedSequence &+= 1
        return true
    }
}
