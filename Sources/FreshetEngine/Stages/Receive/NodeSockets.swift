internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// The sockets, group memberships and coordinator connection of one node: opens them, and sends what the node sends.
final class NodeSockets: NodeOutput {
    /// Routers that a group member's datagrams may pass, unless the URL says otherwise.
    private static let hopLimit = 16
    /// Bytes of receive and send buffer for a tree's socket.
    static let treeBufferByteCount = 4 << 20

    // Unchecked exclusivity here and below: the sockets belong to one stage on one thread.
    /// All of them, in the order of opening.
    @exclusivity(unchecked) private(set) var all: [NodeSocket] = []
    /// The one for the neighbours in a tree.
    @exclusivity(unchecked) private(set) var tree: NodeSocket?
    /// The connection to the tree's coordinator.
    @exclusivity(unchecked) private(set) var channel: MemberChannel?
    /// Those of the groups beside the tree, which are not among ``all``.
    let multicast = MulticastSockets()
    /// The channel that is told of the groups that media comes from.
    var host: RunHost?
    /// What waits for the children, by stripe.
    @exclusivity(unchecked) private var queues: [SendQueue] = []
    /// The direct paths that have joined a group.
    private var groups: [GroupInterface] = []
    /// One of those is tried on another interface.
    @exclusivity(unchecked) private var hasTrial = false
    /// One of those may have moved to another interface, so ``reportAddresses(to:)`` is due.
    @exclusivity(unchecked) private(set) var hasMoved = false

    /// What the kernel refused to send.
    @exclusivity(unchecked) private var failures = SendFailures()
    /// How many of those are in the counters.
    @exclusivity(unchecked) private var countedFailures = 0
    /// Where the direct paths listen, for messages about silence.
    @exclusivity(unchecked) private(set) var silence = SilenceAdvice()

    // MARK: Opening

    /// Opens the sockets of direct path `path` at `url`. Only the media port must be free: without another one the stream
    /// goes on, with a notice.
    func open(
        _ url: StreamURL, path: Int, _ options: ReceiveOptions, context: inout StageContext
    ) throws(SystemCallError) -> DirectPath.Configuration {
        host?.noteReception(from: url.address)
        let media = try listen(.media(path), at: url.address, of: url, options)
        if url.address.isMulticast { groups.append(GroupInterface(url, path: path, options, media: media)) }
        silence.add(url, path: path, options) { [weak media] in media?.listening.membership }
        context.reportStatus(silence.endpoint(of: path).map { ["waiting for \($0)"] } ?? [])
        let byteCount = media.listening.bufferByteCount
        if options.hasStatedBuffer, byteCount < options.bufferByteCount {
            context.report(
                .notice(
                    "the receive buffer is \(byteCount) bytes, not \(options.bufferByteCount); "
                        + "raise net.core.rmem_max if packets are lost"))
        }
        if !url.address.isMulticast, !url.address.needsScope, url.interface ?? options.interface != nil {
            context.report(
                .notice("interface has no effect: \(url.address.host) is not a multicast group"))
        }
        var configuration = DirectPath.Configuration(address: url.address.peerAddress)
        configuration.isRIST = url.scheme == .rist
        configuration.hasControl = false
        if url.hasControl ?? options.hasControl, let control = url.controlAddress {
            do {
                try listen(.control(path), at: control, of: url, options)
                configuration.hasControl = true
                configuration.group = joinRepair(of: url, path: path, control, options, context: &context)
            } catch { context.report(.notice("RTCP is not received: \(error.message)")) }
        }
        guard options.listensForFEC(beside: url) else { return configuration }
        for offset in [FECSender.columnPortOffset, FECSender.rowPortOffset]
        where url.address.port <= .max - offset {
            do {
                try listen(
                    .fec(path), at: url.address.with(port: url.address.port + offset), of: url, options)
                configuration.listensForFEC = true
            } catch { context.report(.notice("FEC is not received: \(error.message)")) }
        }
        return configuration
    }

    @discardableResult
    private func listen(
        _ port: NodePort, at address: SocketAddress, of url: StreamURL, _ options: ReceiveOptions
    ) throws(SystemCallError) -> NodeSocket {
        // The RTCP port may also be that of a group which a relay sends to.
        let sharesPort = if case .control = port { true } else { false }
        let listening = try ListeningSocket(
            address, interface: url.interface ?? options.interface, source: url.source ?? options.source,
            bufferByteCount: options.bufferByteCount, sharesPort: sharesPort)
        if let dscp = url.dscp { try listening.socket.setDSCP(dscp) }
        let socket = NodeSocket(port, listening, at: address)
        // A signed packet is never split or renumbered.
        if case .media = port, options.authentication == nil {
            socket.splitter = DatagramSplitter(acceptsRaw: url.scheme == .udp || options.detectsFormat)
        }
        all.append(socket)
        return socket
    }

    /// Opens the two sockets of a group member; `nil` where `url` is no group that repairs together.
    private func joinRepair(
        of url: StreamURL, path: Int, _ control: SocketAddress, _ options: ReceiveOptions,
        context: inout StageContext
    ) -> GroupPath.Configuration? {
        guard url.scheme == .rtp, url.address.isMulticast, options.repair != .off else { return nil }
        let interface = url.interface ?? options.interface
        do {
            for (port, hopLimit) in [
                (NodePort.member(path), url.ttl ?? NodeSockets.hopLimit), (.segment(path), 1),
            ] {
                let socket = try UDPSocket(url.address.family)
                try socket.setHopLimit(hopLimit)
                if let dscp = url.dscp { try socket.setDSCP(dscp) }
                let member = NodeSocket(
                    port, try ListeningSocket(speaking: socket, interface: interface), at: control)
                all.append(member)
                groups.last?.memberSockets.append(member)
            }
        } catch {
            context.report(.notice("no NACKs are sent: \(error.message)"))
            return nil
        }
        var configuration = GroupPath.Configuration(control: control.peerAddress)
        configuration.isSourceSpecific = url.source != nil || options.source != nil
        return configuration
    }

    /// Opens the socket for a tree at `address`, and gives its port.
    func openTree(at address: SocketAddress, dscp: Int?, channel: MemberChannel) throws(SystemCallError)
        -> UInt16
    {
        let listening = try ListeningSocket(
            address, interface: nil, source: nil, bufferByteCount: NodeSockets.treeBufferByteCount)
        _ = listening.socket.setSendBuffer(NodeSockets.treeBufferByteCount)
        if let dscp { try listening.socket.setDSCP(dscp) }
        multicast.dscp = dscp
        let bound = listening.socket.localAddress ?? address
        let socket = NodeSocket(.tree, listening, at: bound)
        all.append(socket)
        tree = socket
        self.channel = channel
        return bound.port
    }

    // MARK: The host

    /// Tells `node` this host's present addresses on the interfaces of its groups.
    func reportAddresses(to node: inout StreamNode) {
        hasMoved = false
        for group in groups where !group.memberSockets.isEmpty {
            // An interface that is gone may come back as it was.
            guard let interface = group.current else { continue }
            if !interface.isLoopback { group.pin(to: interface) }
            let own = interface.isLoopback ? [] : interface.addresses.map(\.peerAddress)
            node.setLink(interface.linkPrefixes, own: own, path: group.path)
        }
    }

    /// Interfaces or addresses have changed.
    func confirm() {
        for socket in all { socket.confirm() }
        multicast.confirm()
    }

    /// Counts and reports what the kernel refused to send, and says where a silent group is joined.
    @inline(__always)
    func report(context: inout StageContext) {
        if hasTrial { endTrials() }
        while let notice = silence.takeNotice() { context.report(.notice(notice)) }
        if failures.count == countedFailures { return }
        context.counters.add(.sendErrors, failures.count - countedFailures)
        countedFailures = failures.count
        if let notice = failures.takeNotice(now: context.now) { context.report(.notice(notice)) }
    }

    private func endTrials() {
        for group in groups where group.endTrialIfResumed() { rejoin(path: group.path, followsRoute: true) }
        hasTrial = groups.contains(where: \.isOnTrial)
    }

    /// When the packets that the kernel had no space for are tried again.
    var retryDeadline: Instant? { queues.reduce(nil) { earliest($0, $1.retryDeadline) } }

    // MARK: NodeOutput

    func send(_ bytes: RawSpan, from port: NodePort, to address: PeerAddress) -> Bool {
        // A group member's own sockets send to peers that were heard on the group's RTCP port.
        let heardOn: NodePort =
            switch port {
            case .member(let path), .segment(let path): .control(path)
            default: port
            }
        let scope = all.first { $0.port == heardOn }?.scope ?? 0
        let destination = SocketAddress(address, scope: scope)
        if case .member(let path) = port, !destination.isMulticast {
            groups.first { $0.path == path }?.steer(to: destination, now: MonotonicClock.now)
        }
        let failure =
            port == .multicast(.bridge)
            ? multicast.send(bytes, to: address) : all.first { $0.port == port }?.send(bytes, to: destination)
        failures.note(failure, to: destination)
        return failure != .wouldBlock && failure != .noBuffers
    }

    func setChildren(_ children: [PeerAddress], stripe: Int, now: Instant) {
        guard let tree else { return }
        while queues.count <= stripe { queues.append(SendQueue(through: tree.number)) }
        queues[stripe].setDestinations(children.map { SocketAddress($0, scope: tree.scope) }, now: now)
        queues[stripe].setLocalAddresses { tree.replies[$0.peerAddress] }
    }

    func forward(_ packet: borrowing Packet, stripe: Int, now: Instant) {
        if stripe < queues.count { queues[stripe].append(packet, now: now) }
    }

    func flush(now: Instant) {
        if let tree, tree.replies.hasChanged {
            tree.replies.hasChanged = false
            for queue in queues { queue.setLocalAddresses { tree.replies[$0.peerAddress] } }
        }
        for queue in queues { queue.flush(now: now) }
    }

    func takeDropped(_ body: (PeerAddress, Int) -> Void) {
        for queue in queues {
            queue.takeDropped { body($0.peerAddress, $1) }
            queue.takeRefusals { failures.note($1, to: $0, count: $2) }
        }
    }

    func sendControl(_ message: ControlMessage) { channel?.send(message.text) }

    func reconnect() -> Bool { channel?.reopen() ?? false }

    func rejoin(path: Int) {
        if tree == nil { silence.note(path, now: MonotonicClock.now) }
        let group = groups.first { $0.path == path }
        rejoin(path: path, followsRoute: group?.shouldFollowRoute(now: MonotonicClock.now) ?? false)
        hasTrial = hasTrial || group?.isOnTrial == true
    }

    private func rejoin(path: Int, followsRoute: Bool) {
        for socket in all where [.media(path), .control(path), .fec(path)].contains(socket.port) {
            let former = socket.listening.interfaceIndex
            socket.rejoin(followsRoute: followsRoute)
            if socket.listening.interfaceIndex != former { hasMoved = true }
        }
        all.first { $0.port == .media(path) }?.listening.membership?.renewGroup()
    }

    func open(_ port: MulticastPort, group: PeerAddress, source: PeerAddress?) -> String? {
        host?.noteReception(from: SocketAddress(group))
        do { try multicast.open(port, group: group, source: source) } catch { return error.message }
        return nil
    }

    func close(_ port: MulticastPort) { multicast.close(port) }

    func describe(_ address: PeerAddress) -> String { SocketAddress(address).description }
}
