internal import FreshetCore

/// Requests of parked children for packets that have not come here either. Each is served when its packet comes. Otherwise
/// a loss that a whole branch shares would cost one more NACK round for each level of the tree.
struct DeferredRequests {
    /// One packet for one peer.
    struct Request {
        var sequence: Int64
        /// The peer's index in the sender's table.
        var peerIndex: Int
        /// When a retransmission is of no more use.
        var deadline: Instant
    }

    /// The most requests of one peer, and of all. Others are served when they are repeated.
    static let (peerLimit, totalLimit) = (256, 2048)

    private var requests: [Request] = []

    var isEmpty: Bool { requests.isEmpty }

    /// The peer at `peerIndex` wants packet `sequence` until `deadline`.
    mutating func add(_ sequence: Int64, for peerIndex: Int, until deadline: Instant, now: Instant) {
        requests.removeAll { $0.deadline < now || $0.sequence == sequence && $0.peerIndex == peerIndex }
        guard requests.count < DeferredRequests.totalLimit,
            requests.count(where: { $0.peerIndex == peerIndex }) < DeferredRequests.peerLimit
        else { return }
        requests.append(Request(sequence: sequence, peerIndex: peerIndex, deadline: deadline))
    }

    /// Takes out one request for packet `sequence` that is still of use.
    mutating func take(_ sequence: Int64, now: Instant) -> Request? {
        requests.removeAll { $0.deadline < now }
        return requests.firstIndex { $0.sequence == sequence }.map { requests.remove(at: $0) }
    }

    /// The peer at `peerIndex` is gone.
    mutating func forget(_ peerIndex: Int) { requests.removeAll { $0.peerIndex == peerIndex } }

    mutating func removeAll() { requests.removeAll(keepingCapacity: true) }
}
