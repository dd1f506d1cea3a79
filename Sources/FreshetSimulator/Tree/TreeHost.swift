import FreshetCore
import FreshetOverlay
import FreshetWire

/// A member of a simulated tree: the shipping node, the shipping repair of its hops, and what the I/O layer keeps for both.
struct TreeHost: ~Copyable {
    /// What a packet needs lies in the first so many bytes.
    static var packetPathByteCount: Int { 128 + TreeNode.packetPathByteCount }

    var repair = Box<HopRepair>()
    /// Who is at the other end of each link; -1 for nobody.
    var peers: [Int32] = []
    /// When each link's queue is empty again.
    var linkFree: [Instant] = []
    /// And when all are.
    var allLinksFree = Instant.zero
    /// The link that sends stripe 0 and who is there.
    var parentLink = -1
    var parentPeer: Int32 = -1
    /// It hears nothing.
    var isDeaf = false
    /// The earliest call in the queue.
    var wakeAt = Instant.distantFuture
    /// When the node and the repair wanted to be called when they were last asked; packets put the node's off.
    var nodeDue = Instant.distantFuture
    var repairDue = Instant.distantFuture
    /// Copies of packets 0…255 modulo 256 that it holds, a bit each.
    var held = PacketRow()
    /// When the last packet of each stripe came, where there are several.
    var heard: [Instant] = []
    var node: TreeNode

    /// The control connection; 0 for none.
    var connection: UInt32 = 0
    /// Who it is to the coordinator, and the key of admission tokens for it.
    var member = MemberID.none
    var admissionKey = SipKey(low: 0, high: 0)
    /// The packets of the last NACK, as bits from 64 below ``lastNackNumber``.
    var lastNackMask: UInt64 = 0
    var lastNackNumber: Int64 = 0
    var lastNackTime = Instant.zero
    /// Since when it has more children than its link carries; `nil` while it has not.
    var isOverSince: Instant?
    /// It does nothing until then.
    var stalledUntil = Instant.zero
    /// It did not for a while: its gaps are its own.
    var wasDeaf = false

    init(node: consuming TreeNode) { self.node = node }

    /// Who is at the other end of `link`; -1 for nobody.
    @inline(__always)
    func peer(on link: Int) -> Int32 { link == parentLink ? parentPeer : peers[link] }

    /// The link to `peer`; -1 for none.
    @inline(__always)
    func link(to peer: Int32) -> Int {
        if peer == parentPeer { return parentLink }
        for index in peers.indices where peers[index] == peer { return index }
        return -1
    }
}

/// Which of the last 256 packets are there, by number.
struct PacketRow: BitwiseCopyable {
    private var words: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
    private(set) var highest: Int64 = -1
    static let windowSize: Int64 = 256

    @inline(__always)
    private func word(_ number: Int64) -> UInt64 {
        switch (number >> 6) & 3 {
        case 0: words.0
        case 1: words.1
        case 2: words.2
        default: words.3
        }
    }

    @inline(__always)
    private mutating func set(_ number: Int64, to isSet: Bool) {
        let bit: UInt64 = 1 << UInt64(number & 63)
        switch (number >> 6) & 3 {
        case 0: words.0 = isSet ? words.0 | bit : words.0 & ~bit
        case 1: words.1 = isSet ? words.1 | bit : words.1 & ~bit
        case 2: words.2 = isSet ? words.2 | bit : words.2 & ~bit
        default: words.3 = isSet ? words.3 | bit : words.3 & ~bit
        }
    }

    /// Notes packet `number`; false when it was there, or is older than the row.
    @inline(__always)
    mutating func insert(_ number: Int64) -> Bool {
        if number <= highest {
            if highest &- number >= PacketRow.windowSize || contains(number) { return false }
        } else {
            var next = max(highest &+ 1, number &- PacketRow.windowSize &+ 1)
            while next < number {
                set(next, to: false)
                next &+= 1
            }
            highest = number
        }
        set(number, to: true)
        return true
    }

    @inline(__always)
    func contains(_ number: Int64) -> Bool {
        number >= 0 && number <= highest && highest &- number < PacketRow.windowSize
            && word(number) >> UInt64(number & 63) & 1 == 1
    }
}
