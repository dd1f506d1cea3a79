import FreshetCore
import FreshetWire

/// Finds gaps in the sequence numbers: after the highest one, and before the first packet that arrived.
struct GroupGapDetector {
    /// Where a packet lies relative to the highest sequence number.
    enum Arrival: Equatable {
        /// Above it, and nothing is found missing.
        case new
        /// Above it, and these packets are missing.
        case afterGap(Range<Int64>)
        /// At or below it.
        case old
    }

    /// Packets missing before the first one, and when that one arrived.
    typealias LeadingGap = (range: Range<Int64>, detected: Instant)

    /// A member that lacks more packets at the start has joined a running stream, unless it claims the beginning.
    private static var leadingLimit: Int64 { 128 }
    /// A source keeps no more packets.
    private static var claimLimit: Int64 { 1024 }

    /// The lowest packet that has arrived or is requested, and the first arrival.
    private var start: (sequence: Int64, arrival: Instant)?
    /// This member was there when the stream began.
    var claimsBeginning = false
    /// The highest sequence number known to have been sent.
    private(set) var highest: Int64?

    /// A packet arrived. Retransmissions never raise ``highest``.
    @inline(__always)
    mutating func note(_ sequence: Int64, isRetransmission: Bool, now: Instant) -> Arrival {
        guard let highest else {
            if !isRetransmission { (self.highest, start) = (sequence, (sequence, now)) }
            return .new
        }
        if sequence <= highest { return .old }
        if isRetransmission { return .new }
        self.highest = sequence
        return sequence > highest &+ 1 ? .afterGap(highest &+ 1..<sequence) : .new
    }

    mutating func noteRun(_ run: ClosedRange<Int64>) {
        precondition(highest.map { $0 &+ 1 == run.lowerBound } ?? true, "a run follows the newest packet")
        highest = run.upperBound
    }

    /// The source has sent `sequence`. Returns the tail loss that this reveals.
    mutating func noteSent(_ sequence: Int64) -> Range<Int64>? {
        guard let highest, sequence > highest else { return nil }
        self.highest = sequence
        return highest &+ 1..<sequence &+ 1
    }

    /// An old packet arrived that is no retransmission and fills no gap. It may precede the first one.
    mutating func noteReordered(_ sequence: Int64, latency: Nanoseconds, now: Instant) -> LeadingGap? {
        guard let lowest = start?.sequence, sequence < lowest else { return nil }
        defer { start?.sequence = sequence }
        return leadingGap(from: sequence &+ 1, latency: latency, now: now)
    }

    /// A heartbeat says that the stream began with `first`.
    mutating func noteStart(_ first: Int64, latency: Nanoseconds, now: Instant) -> LeadingGap? {
        let gap = leadingGap(from: first, latency: latency, now: now)
        // A heartbeat may come ahead of the first packet, so only a later one shows whether more is owed.
        if let gap { start?.sequence = gap.range.lowerBound }
        return gap
    }

    private func leadingGap(from first: Int64, latency: Nanoseconds, now: Instant) -> LeadingGap? {
        guard let start, first < start.sequence, now - start.arrival < latency else { return nil }
        guard claimsBeginning || start.sequence &- Self.leadingLimit <= first else { return nil }
        return (max(first, start.sequence &- Self.claimLimit)..<start.sequence, start.arrival)
    }

    /// The extended sequence number nearest to ``highest``; `nil` before the first packet.
    func extend(_ sequence: UInt16) -> Int64? {
        guard let highest else { return nil }
        return highest &+ Int64(Int16(bitPattern: sequence &- UInt16(truncatingIfNeeded: highest)))
    }

    /// The extended sequence numbers in `entry`; none before the first packet.
    func sequences(of entry: NACKEntry) -> EntrySequences {
        EntrySequences(first: extend(entry.packetID) ?? .min, mask: UInt32(entry.lostMask) << 1 | 1)
    }
}
