import FreshetCoding
package import FreshetCore
import FreshetWire

/// The sending side of FEC: for each packet that departs, it returns the datagrams to send beside it, on ports counted from
/// the stream's own.
///
/// Knows no socket and no clock. A class, because it holds move-only coders and is used once a packet.
package final class FECSender {
    /// From the media port to that of columns and of sliding windows (ST 2022-1 §7.1).
    package static let columnPortOffset: UInt16 = 2
    /// From the media port to that of rows.
    package static let rowPortOffset: UInt16 = 4

    private var window: RLCSender?
    private var matrix: ParityGenerator?
    private let ssrc: UInt32
    private var sequence: UInt16
    private var timestamp: UInt32 = 0

    /// The sender that `plan` describes; `nil` for none.
    package init?(_ plan: FECPlan, random: inout PRNG) {
        sequence = UInt16(truncatingIfNeeded: random.next())
        ssrc = UInt32(truncatingIfNeeded: random.next()) & ~1
        switch plan {
        case .none: return nil
        case .matrix(let columns, let rows, let hasRows):
            matrix = ParityGenerator(
                columns: columns, rows: rows, hasRows: hasRows, packetByteCount: 1472, sequence: sequence)
            window = nil
        case .slidingWindow(let floor, let cap, let duration):
            let configuration = RLCSender.Configuration(floor: floor, cap: cap, window: duration)
            window = RLCSender(configuration, key: UInt16(truncatingIfNeeded: random.next()))
            matrix = nil
        }
    }

    /// `packet` departs at `now`.
    package func note(_ packet: borrowing Packet, now: Instant) {
        timestamp = packet.info.rtpTimestamp
        window?.add(packet, now: now)
        matrix?.add(packet)
    }

    /// The worst loss that a receiver reports, in parts per million.
    package func follow(loss: Int) { window?.follow(loss: loss) }

    /// The stream is over: what is still owed is due at once.
    package func finish() {
        window?.finish()
        matrix?.finish()
    }

    /// Writes the next datagram that is due to `bytes`. Returns its length and how far its port is from the stream's, or
    /// `nil` if none is due. Drain it after each packet.
    package func next(into bytes: inout MutableRawSpan) -> (byteCount: Int, offset: UInt16)? {
        if matrix != nil {
            guard let due = matrix?.next(into: &bytes) else { return nil }
            let isRow = due.direction == .row
            return (due.byteCount, isRow ? FECSender.rowPortOffset : FECSender.columnPortOffset)
        }
        let header = RTPHeader.fixedByteCount
        var payload = bytes._mutatingExtracting(droppingFirst: header)
        guard let count = window?.next(into: &payload), count > 0 else { return nil }
        sequence &+= 1
        RTPHeader.write(
            payloadType: RLCRepairHeader.payloadType, sequenceNumber: sequence, timestamp: timestamp,
            ssrc: ssrc, into: &bytes)
        return (count + header, FECSender.columnPortOffset)
    }
}
