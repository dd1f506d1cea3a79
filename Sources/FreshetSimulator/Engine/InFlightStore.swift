import FreshetCore

/// Which of a node's ports a datagram goes to.
enum Channel: UInt8 {
    /// RTP.
    case media
    /// RTCP.
    case control
    /// RTP, RTCP and link messages between neighbours in a tree.
    case tree
    /// RTP and RTCP that a bridge multicasts on its segment.
    case island, islandControl
}

/// A datagram in flight.
struct Cargo: ~Copyable {
    var packet: Packet
    /// The node that sent it.
    var sender: Int32
    /// The attachment it goes to; -1: everybody the scope reaches.
    var receiver: Int32
    var channel: Channel
    /// It does not leave the sender's segment.
    var isLocal: Bool
    /// Bytes on the wire, those that the simulator does not carry included.
    var wireByteCount: Int32
    /// The media packet that it carries, if any.
    var media: MediaPacket.Label?

    /// The same datagram once more.
    func copy() -> Cargo {
        Cargo(
            packet: packet.share(), sender: sender, receiver: receiver, channel: channel, isLocal: isLocal,
            wireByteCount: wireByteCount, media: media)
    }
}

/// Everything that is in flight, each in a numbered slot. It grows.
struct InFlightStore: ~Copyable {
    private var storage: UnsafeMutablePointer<Cargo?>
    private var capacity: Int
    private var freeSlots: [Int32] = []
    /// Pools outlive their packets.
    private let pools: [PacketPool]

    /// An empty hold for packets of `pools`.
    init(capacity: Int = 256, pools: [PacketPool]) {
        self.pools = pools
        self.capacity = max(capacity, 16)
        storage = .allocate(capacity: self.capacity)
        for index in 0..<self.capacity { (storage + index).initialize(to: nil) }
        freeSlots = (0..<Int32(self.capacity)).reversed()
    }

    deinit {
        storage.deinitialize(count: capacity)
        storage.deallocate()
    }

    /// Stores `cargo`, and returns its slot.
    mutating func put(_ cargo: consuming Cargo) -> Int32 {
        if freeSlots.isEmpty { grow() }
        let slot = freeSlots.removeLast()
        storage[Int(slot)] = consume cargo
        return slot
    }

    /// Takes what is at `slot`; traps when there is nothing.
    mutating func take(_ slot: Int32) -> Cargo {
        guard let cargo = storage[Int(slot)].take() else {
            preconditionFailure("a datagram arrives that was never sent")
        }
        freeSlots.append(slot)
        return cargo
    }

    /// What is at `slot` will be taken in a moment.
    func prefetch(_ slot: Int32) { Prefetch.value(at: storage + Int(slot)) }

    /// And its bytes will be read.
    func prefetchBytes(_ slot: Int32) { storage[Int(slot)]?.packet.prefetch() }

    private mutating func grow() {
        let larger = UnsafeMutablePointer<Cargo?>.allocate(capacity: capacity * 2)
        larger.moveInitialize(from: storage, count: capacity)
        for index in capacity..<capacity * 2 { (larger + index).initialize(to: nil) }
        storage.deallocate()
        storage = larger
        freeSlots = (Int32(capacity)..<Int32(capacity * 2)).reversed()
        capacity *= 2
    }
}
