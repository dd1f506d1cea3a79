package import FreshetCore
package import FreshetNet
package import FreshetGossip
internal import FreshetTrust
internal import FreshetWire

/// Runs a ``GossipNode`` on sockets, with a new Ed25519 key. It sends from one port of its own, and listens to the
/// group on another socket.
package final class ChatSession {
    /// Where and how a member takes part. All addresses are of one family.
    package struct Options {
        /// The member's nick.
        package var nick = ""
        /// What it sends to the group.
        package var role = GossipNode.Role.member
        /// The group, with its interface and TTL.
        package var group: StreamURL?
        /// Its own port. `nil`: the group's if that is free, so that others can name it as a peer; else any.
        package var listen: SocketAddress?
        /// Members to greet.
        package var seeds: [SocketAddress] = []

        /// Options without a group or a peer.
        package init() {}
    }

    private struct Signer: LineSigner {
        let sodium: Sodium
        let pair: KeyPair
        var publicKey: [UInt8] { pair.publicKey }
        func sign(_ message: [UInt8]) -> [UInt8] { pair.sign(message) }
        func verify(_ signature: [UInt8], of message: [UInt8], by key: [UInt8]) -> Bool {
            sodium.verify(signature, of: message, by: key)
        }
    }

    /// The node. Call ``run(now:)`` after giving it a line.
    package var node: GossipNode
    /// The member's public key.
    package let publicKey: [UInt8]
    /// Why the group is not used, where the member goes on with its peers alone.
    package private(set) var groupTrouble: String?
    /// Datagrams that were no chat messages.
    package private(set) var malformedCount = 0
    private let own: MessageSocket
    private var listener: MessageSocket?
    private let group: StreamURL?
    /// The interface of link-local IPv6 peers, which ``PeerAddress`` does not hold.
    private var scope: UInt32
    private var confirmDeadline = Instant.zero

    /// Opens the sockets.
    package init(_ options: Options) throws(StageError) {
        let sodium = try Sodium()
        let signer = Signer(
            sodium: sodium, pair: KeyPair(seed: sodium.randomBytes(KeyPair.keyByteCount), sodium))
        var group = options.group
        do throws(SystemCallError) {
            own = try ChatSession.ownSocket(options)
            if let url = group {
                let interface = try url.interface.map(NetworkInterface.named)
                do throws(SystemCallError) {
                    let socket = try MessageSocket(
                        .init(url.address.peerAddress, scope: interface?.index ?? url.address.scope),
                        isShared: true)
                    try socket.join(url.address, interface: interface?.name)
                    listener = socket
                } catch {
                    if options.seeds.isEmpty { throw error }
                    (group, groupTrouble) = (nil, error.message)
                }
                if let interface { try own.socket.setMulticastInterface(interface) }
                if let ttl = url.ttl { try own.socket.setMulticastHopLimit(ttl) }
            }
        } catch { throw .failure(error.message) }
        self.group = group
        publicKey = signer.publicKey
        scope = options.seeds.map(\.scope).max() ?? 0
        node = GossipNode(
            nick: options.nick, role: options.role, group: group?.address.peerAddress,
            seeds: options.seeds.map(\.peerAddress), signer: signer,
            cookieKey: SipKey(low: SystemRandom.next(), high: SystemRandom.next()),
            random: PRNG(seed: SystemRandom.next()), now: MonotonicClock.now)
    }

    private static func ownSocket(_ options: Options) throws(SystemCallError) -> MessageSocket {
        if let listen = options.listen { return try MessageSocket(listen, isShared: false) }
        let family = (options.group?.address ?? options.seeds.first)?.family ?? .ipv4
        // A client leaves the port to a server on its host.
        if options.role == .member, let port = options.group?.address.port,
            let socket = try? MessageSocket(.any(family, port: port), isShared: false)
        {
            return socket
        }
        return try MessageSocket(.any(family, port: 0), isShared: false)
    }

    /// The port at which peers reach this member.
    package var port: UInt16 { own.socket.localAddress?.port ?? 0 }
    /// The descriptors to watch.
    package var descriptors: [Int32] { [own.socket.number] + (listener.map { [$0.socket.number] } ?? []) }

    /// Reads what has come, does what is due, and sends. A datagram that the kernel refuses is repaired like a lost one.
    package func run(now: Instant) {
        listener?.read { datagram, sender in
            if let message = parse(datagram, sender) {
                node.receiveFromGroup(message, from: sender.peerAddress, now: now)
            }
        }
        own.read { datagram, sender in
            if let message = parse(datagram, sender) {
                node.receive(message, from: sender.peerAddress, now: now)
            }
        }
        node.advance(to: now)
        for outgoing in node.takeOutgoing() {
            let bytes = outgoing.message.bytes
            let address = outgoing.address.map { SocketAddress($0, scope: scope) } ?? group?.address
            _ = own.socket.send(bytes.span.bytes, to: address)
        }
        if confirmDeadline <= now { followInterface(now) }
    }

    private func parse(_ datagram: RawSpan, _ sender: SocketAddress) -> GossipMessage? {
        let message = GossipMessage(parsing: datagram)
        if message == nil { malformedCount += 1 } else if sender.scope != 0 { scope = sender.scope }
        return message
    }

    /// An interface that went and came back has lost its membership, and has a new index.
    private func followInterface(_ now: Instant) {
        confirmDeadline = now + .seconds(3)
        listener?.confirmMemberships()
        if let interface = try? group?.interface.map(NetworkInterface.named) {
            try? own.socket.setMulticastInterface(interface)
        }
    }
}
