internal import FreshetCore

/// One promise of the sender: copies of a packet to a peer.
struct QueuedRepair: Sendable {
    /// When the next copy leaves.
    var due: Instant
    /// After this instant it would come too late.
    var end: Instant
    /// The packet; ``fec`` for parity over all that the peer misses.
    var sequence: Int64
    /// Between two copies.
    var spacing: Nanoseconds
    /// The index of the peer in the sender's table.
    var peer: Int32
    /// Copies still to be sent.
    var copies: Int32

    /// Stands for no packet.
    static let fec = Int64.min

    /// True when it leaves before `other`. Of two that are due together, the older packet is first: it has less time
    /// left, and GStreamer discards a retransmission that is far behind the previous one.
    func precedes(_ other: QueuedRepair) -> Bool { (due, sequence) < (other.due, other.sequence) }
}

/// Repairs in the order in which they leave: a binary heap of fixed size.
struct RepairQueue: Sendable {
    private var heap: [QueuedRepair]
    private(set) var count = 0

    /// An empty queue for `capacity` repairs.
    init(capacity: Int) {
        let none = QueuedRepair(
            due: .zero, end: .zero, sequence: 0, spacing: .zero, peer: 0, copies: 0)
        heap = Array(repeating: none, count: capacity)
    }

    var isFull: Bool { count == heap.count }
    var capacity: Int { heap.count }

    /// The repair that is due first; `nil` when there is none.
    var first: QueuedRepair? { count > 0 ? heap[0] : nil }

    /// Adds `repair`; traps when full.
    mutating func push(_ repair: QueuedRepair) {
        precondition(!isFull)
        var index = count
        count += 1
        while index > 0 {
            let parent = (index - 1) / 2
            guard repair.precedes(heap[parent]) else { break }
            heap[index] = heap[parent]
            index = parent
        }
        heap[index] = repair
    }

    /// Takes the first out.
    mutating func removeFirst() {
        precondition(count > 0)
        count -= 1
        let last = heap[count]
        var index = 0
        while true {
            var child = 2 * index + 1
            if child >= count { break }
            if child + 1 < count, heap[child + 1].precedes(heap[child]) { child += 1 }
            guard heap[child].precedes(last) else { break }
            heap[index] = heap[child]
            index = child
        }
        heap[index] = last
    }

    /// Forgets all.
    mutating func removeAll() { count = 0 }
}
