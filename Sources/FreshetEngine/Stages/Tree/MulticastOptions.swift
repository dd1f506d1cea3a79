internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// The parameters by which a tree's stages use multicast groups beside the tree.
enum MulticastOptions {
    /// Of `tree-receive`.
    static let receiving = [
        StageParameter(
            "multicast", .choice(["auto", "off"]), default: "auto",
            "auto: take the stream from the source's or an island's multicast group where that delivers"),
        StageParameter("interface", .text, default: "", "interface for multicast, by name or address"),
        StageParameter(
            "bridge", .flag, default: "false",
            "volunteer to multicast the stream on this LAN if the source's group does not reach it"),
    ]

    /// Of `tree-send`.
    static let sending = [
        StageParameter(
            "group", .text, default: "",
            "rtp://GROUP:PORT to which a later stage sends the same packets; viewers are told to join it"),
        StageParameter(
            "destinations", .text, default: "",
            "all URLs to which later stages send; the first rtp:// group among them is the default for group"),
        StageParameter("interface", .text, default: "", "the interface by which group is sent to"),
        StageParameter(
            "island", .text, default: "",
            "rtp://GROUP:PORT to which a bridge sends on a LAN that group does not reach"),
    ]

    /// What a viewer with `arguments` does with the groups.
    static func use(_ arguments: StageArguments) throws(StageError) -> MulticastUse {
        guard arguments.text("multicast") == "off" else {
            return arguments.flag("bridge") ? .bridge : .receive
        }
        if arguments.flag("bridge") { throw .usage("tree-receive: bridge cannot be used with multicast=off") }
        return .off
    }

    /// The interface that `arguments` name, which must exist.
    static func interface(_ arguments: StageArguments) throws(StageError) -> String? {
        let text = arguments.text("interface")
        if text.isEmpty { return nil }
        do { return try NetworkInterface.named(text).name } catch { throw .failure(error.message) }
    }
}

/// The groups that a tree's source reports to its viewers.
struct AnnouncedGroups {
    private let group: StreamURL?
    let island: StreamURL?
    private let interface: String?

    /// The `dscp=` of the source's group, which marks the same packets in the tree too.
    var dscp: Int? { group?.dscp }

    /// Reads and checks the parameters of `tree-send`.
    init(_ arguments: StageArguments) throws(StageError) {
        let source = (
            group: try AnnouncedGroups.url("group", arguments)
                ?? AnnouncedGroups.group(among: arguments.text("destinations")),
            island: try AnnouncedGroups.url("island", arguments)
        )
        (group, island) =
            try SentRendition(arguments)?.addresses(group: source.group, island: source.island) ?? source
        interface =
            group?.interface ?? (arguments.text("interface").isEmpty ? nil : arguments.text("interface"))
        if let island, island != StreamURL(scheme: .rtp, address: island.address) {
            throw .usage(
                "tree-send: island takes no options; each bridge sends with TTL 1 on its own --interface")
        }
        if let problem = AnnouncedGroups.offer(group: group, island: island).problem {
            throw .usage("tree-send: \(problem)")
        }
    }

    /// The first rtp:// group in the list `destinations` that viewers may join. Another is still a valid destination.
    static func group(among destinations: String) -> StreamURL? {
        StreamURL.split(list: destinations).filter { URLParts.scheme(of: $0) == "rtp" }
            .compactMap { try? StreamURL($0) }.first { offer(group: $0, island: nil).problem == nil }
    }

    private static func url(_ name: String, _ arguments: StageArguments) throws(StageError) -> StreamURL? {
        let text = arguments.text(name)
        if text.isEmpty { return nil }
        let url = try StreamURL(text, defaultScheme: .rtp)
        guard url.scheme == .rtp else {
            throw .usage("tree-send: \(name) must begin with rtp://, not '\(text)'")
        }
        guard url.address.isMulticast else {
            throw .usage("tree-send: \(name) must be a multicast group, and \(url.address.host) is none")
        }
        return url
    }

    /// An offer to check the addresses by, before the source's own is known.
    private static func offer(group: StreamURL?, island: StreamURL?) -> MulticastOffer {
        MulticastOffer(
            group: group?.address.peerAddress, source: PeerAddress(v4: 0, port: 0),
            island: island?.address.peerAddress)
    }

    /// What the source tells the coordinator now.
    func offer(context: inout StageContext) -> MulticastOffer {
        var offer = AnnouncedGroups.offer(group: group, island: island)
        offer.source = sourceAddress?.peerAddress
        if let problem = offer.problem {
            context.report(.notice("viewers are not told of the multicast group: \(problem)"))
            offer.group = nil
        }
        return offer
    }

    /// The address from which the kernel sends to the group.
    private var sourceAddress: SocketAddress? {
        guard let group else { return nil }
        do throws(SystemCallError) {
            let socket = try UDPSocket(group.address.family)
            if let interface { try socket.setMulticastInterface(try NetworkInterface.named(interface)) }
            try socket.connect(group.address)
            return socket.localAddress.flatMap { $0.isAny ? nil : $0.with(port: 0) }
        } catch { return nil }
    }
}
