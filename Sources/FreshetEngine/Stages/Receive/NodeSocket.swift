internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// One UDP socket of a node, read in batches straight into the pool. A class, because an array holds no move-only values.
final class NodeSocket {
    /// What the node calls it.
    let port: NodePort
    // Unchecked exclusivity here and below: a socket belongs to one stage on one thread.
    @exclusivity(unchecked) private(set) var listening: ListeningSocket
    @exclusivity(unchecked) private var reader: DatagramReader
    /// How many datagrams one system call asks for. Each needs a slot beforehand, so it grows only when that many come.
    @exclusivity(unchecked) private var readCount = 4
    /// The kernel may have something to read.
    @exclusivity(unchecked) var isReadable = false
    /// The interface of link-local IPv6 peers, which a `PeerAddress` does not hold.
    @exclusivity(unchecked) private(set) var scope: UInt32
    /// Which local address each peer speaks to; empty unless the socket listens on all.
    @exclusivity(unchecked) var replies = ReplyAddresses()
    /// Splits the large datagrams of a direct path.
    @exclusivity(unchecked) var splitter: DatagramSplitter?
    /// False until a datagram has been shown to the splitter. Asking the splitter copies it.
    @exclusivity(unchecked) private var hasSplit = false
    /// Set for a socket that receives media from a group.
    private let activity: MembershipActivity?
    /// Where it listens.
    let address: SocketAddress

    /// `listening`, which is bound to `address`, as the node's `port`.
    init(_ port: NodePort, _ listening: consuming ListeningSocket, at address: SocketAddress) {
        self.port = port
        self.address = address
        activity = port.carriesMedia ? listening.membership?.activity : nil
        self.listening = listening
        scope = address.scope
        reader = DatagramReader(capacity: port.carriesMedia ? 32 : 0)
        expectDestination()
    }

    /// The descriptor to watch.
    var number: Int32 { listening.socket.number }

    /// Everything that has come was taken.
    var isDrained: Bool { !isReadable && reader.isDrained && !hasPiece }

    private var hasPiece: Bool { hasSplit && splitter?.hasPiece == true }

    /// The next datagram with its arrival time; `nil` when there is none, `callsLeft` system calls are used up, or the
    /// pool is empty. One system call receives `limit` datagrams at most.
    @inline(__always)
    func next(limit: Int, callsLeft: inout Int, context: inout StageContext) -> Packet? {
        while true {
            if hasPiece { return nextPiece(context: &context) }
            if reader.isDrained {
                callsLeft -= 1
                guard callsLeft >= 0, isReadable, receive(limit: limit, context: &context) else { return nil }
            }
            guard var packet = reader.next(pool: context.pool) else {
                context.counters.add(.poolExhausted)
                return nil
            }
            if port.carriesMedia { context.counters.add(.kernelDrops, reader.takeOverflowCount()) }
            packet.info.arrival = reader.arrival
            let isLarge = reader.isOversized || packet.byteCount > DatagramSplitter.rawByteLimit
            if isLarge || hasSplit && splitter?.isRenumbering == true, !reader.isForOthers,
                split(&packet, isLarge: isLarge, context: &context)
            {
                continue
            }
            splitter?.notePassed()
            if !reader.isForOthers, !reader.isOversized { return packet }
            // These counters describe the stream, not its RTCP and FEC.
            if port.carriesMedia { context.drop(packet, reader.isForOthers ? .foreign : .oversized) }
        }
    }

    /// Shows the last datagram to the splitter; true when `packet` is not to be passed on.
    @inline(never)
    private func split(_ packet: inout Packet, isLarge: Bool, context: inout StageContext) -> Bool {
        let sender = reader.sender.peerAddress
        hasSplit = true
        var isTaken = false
        if reader.isOversized {
            isTaken = reader.withOversizedBytes { splitter?.take($0, from: sender) ?? false } ?? false
        } else if isLarge {
            isTaken = splitter?.take(packet.bytes, from: sender, splitsRTP: false) ?? false
        }
        let isLate =
            isTaken ? splitter?.hasPiece == false : splitter?.renumber(&packet, from: sender) == false
        if isLate { context.counters.add(.late) }
        return isTaken || isLate
    }

    @inline(never)
    private func nextPiece(context: inout StageContext) -> Packet? {
        guard let piece = splitter?.next(pool: context.pool) else {
            context.counters.add(.poolExhausted)
            return nil
        }
        piece.info.arrival = reader.arrival
        return piece
    }

    /// Who sent the last datagram.
    @inline(__always)
    func takeSender() -> PeerAddress {
        let sender = reader.sender
        if sender.family == .ipv6, sender.scope != 0 { scope = sender.scope }
        let peer = sender.peerAddress
        if !listening.mustCheckDestination, let local = reader.localAddress {
            replies.note(peer, spokeTo: local)
        }
        return peer
    }

    private func receive(limit: Int, context: inout StageContext) -> Bool {
        // Many RTCP and FEC ports never get a datagram, so their buffers are allocated for the first.
        if reader.capacity == 0 {
            reader = DatagramReader(capacity: 8)
            expectDestination()
        }
        let wanted = min(limit, readCount)
        switch reader.receive(listening.socket, limit: wanted, pool: context.pool) {
        case .success(let count):
            if count == readCount { readCount = min(2 * readCount, reader.capacity) }
            // With the pool used up, fewer were requested: the socket may hold more.
            if count < wanted, context.pool.freeCount > 0 { isReadable = false }
            if count == 0, isReadable { context.counters.add(.poolExhausted) }
            activity?.noteMedia(at: context.now)
            return count > 0
        // The error of an earlier datagram, or a signal: what waits is still there.
        case .failure(.connectionRefused), .failure(.networkUnreachable), .failure(.interrupted): break
        case .failure(let errno):
            isReadable = false
            if errno != .wouldBlock { context.report(.notice("receiving failed: \(errno)")) }
        }
        return false
    }

    /// Sends one datagram from the address that its receiver speaks to; returns why the kernel refused it.
    func send(_ bytes: RawSpan, to address: SocketAddress) -> Errno? {
        listening.socket.send(bytes, to: address, from: replies[address.peerAddress])
    }

    /// Leaves its group and joins it again: a switch may have forgotten the membership.
    func rejoin(followsRoute: Bool) {
        _ = listening.rejoin(followsRoute: followsRoute)
        expectDestination()
    }

    /// Interfaces have changed: joins again only if the membership has gone, since packets are missed meanwhile.
    func confirm() {
        _ = listening.confirm()
        replies.keep { (try? Route(to: $0))?.isLocal ?? false }
        expectDestination()
    }

    private func expectDestination() {
        if listening.mustCheckDestination { reader.expect(address, interfaceIndex: listening.interfaceIndex) }
    }
}

extension NodePort {
    /// True for the ports that carry the stream itself.
    var carriesMedia: Bool {
        switch self {
        case .media, .tree, .multicast(.group), .multicast(.island): true
        default: false
        }
    }
}
