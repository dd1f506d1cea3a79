internal import FreshetCore

/// What a member will be called for in a moment. Who runs thousands of members on one thread says so, and what that call
/// needs is in the caches by then; it changes nothing else.
///
/// It is said twice, a few calls apart: `prefetchTables` fetches what the value points to, `prefetchEntries` what that
/// points to. The value itself is its holder's to fetch, before both.
public enum Expectation: Sendable {
    /// The packet of this extended sequence number, on this stripe.
    case packet(Int64, stripe: Int)
    /// A datagram of control.
    case datagram
    /// Its deadline.
    case deadline
}

extension HopRepair {
    /// What nearly all calls need of it lies in its first so many bytes.
    @inlinable public static var packetPathByteCount: Int { 384 }
    /// So it is with a receiver: for its deadline, for a packet in order, and where one is missing.
    private static var receiverByteCounts: (deadline: Int, packet: Int, gap: Int) { (64, 512, 896) }

    /// See ``Expectation``.
    public func prefetchTables(for expectation: Expectation) {
        for stripe in 0..<receivers.count {
            receivers.prefetch(stripe, byteCount: Self.receiverByteCounts.deadline)
        }
        switch expectation {
        case .packet(let sequence, let stripe):
            receivers.prefetch(stripe, byteCount: Self.receiverByteCounts.packet)
            sender.history.prefetch(sequence)
        case .datagram: ArrayPlace(sender.roll).prefetch()
        case .deadline: receivers.prefetch(0, byteCount: Self.receiverByteCounts.gap)
        }
    }

    /// See ``Expectation``.
    public func prefetchEntries(for expectation: Expectation) {
        var stripe = 0
        if case .packet(let sequence, let own) = expectation {
            guard own < receivers.count, !receivers[own].isNext(sequence) else { return }
            stripe = own
        }
        guard stripe < receivers.count else { return }
        let (gaps, entries) = (receivers[stripe].gaps.front, ArrayPlace(receivers[stripe].entries))
        receivers.prefetch(stripe, byteCount: Self.receiverByteCounts.gap)
        gaps.storage.prefetch(from: gaps.index, byteCount: 3 * MemoryLayout<Gap>.stride)
        entries.prefetch()
    }

    /// A child will send a NACK by `link`.
    public func prefetch(link: Int) {
        guard let index = sender.roll.firstIndex(of: Peer(UInt32(link))) else { return }
        ArrayPlace(sender.peers).prefetch(from: index, byteCount: 128)
        for back in 1...3 as ClosedRange<Int64> {
            sender.history.prefetch((sender.history.highest ?? 0) &- 2 * back)
        }
    }
}
