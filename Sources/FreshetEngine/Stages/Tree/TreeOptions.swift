internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// The parameters that both stages of a tree have, read.
struct TreeOptions {
    /// The member's parameters.
    var member = TreePath.Configuration()
    /// Where the UDP socket is opened.
    var address = SocketAddress.any(.ipv4, port: 0)
    /// The address by which the coordinator is reached.
    var via = SocketAddress.loopback(.ipv4, port: ControlURL.defaultPort)
    /// The coordinator, if the member is to learn its NAT-mapped address and its routers from there.
    var coordinator: SocketAddress?
    /// Set for a signed stream.
    var authentication: Authenticator.Configuration?
    /// The interface for the groups beside the tree; `nil`: as the routes say.
    var interface: String?
    /// The differentiated services code point of all that the member sends by UDP.
    var dscp: Int?

    static let parameters = [
        StageParameter(
            "children", .integer(0...4000), default: "",
            "the most members to forward to; default: the coordinator decides"),
        StageParameter(
            "history", .duration, default: "4s",
            "how long packets are kept for new children and for retransmission; at most 4096 packets"),
        StageParameter(
            "repair-budget", .integer(0...1000), default: "100",
            "the most retransmitted bytes for one child, in percent of the stream"),
        StageParameter(
            "address", .text, default: "",
            "ADDRESS:PORT of the UDP socket for parents and children, which they are told; default: any"),
        StageParameter("dscp", .integer(0...63), default: "", "differentiated services code point"),
        Token.fileParameter,
    ]

    /// A member's options by `arguments`; the socket's family is that of `coordinator`.
    static func options(
        _ arguments: StageArguments, stream: String, token: String, coordinator: SocketAddress
    ) throws(StageError) -> TreeOptions {
        var options = TreeOptions()
        options.member.node.join.stream = stream
        options.member.node.join.token = token
        options.member.node.join.features.insert(.redirect)
        if let children = arguments.integer("children") {
            options.member.node.join.childLimit = UInt32(children)
            if children == 0 { options.member.node.join.forwards = false }
        }
        options.member.repair.latency = arguments.latency("latency") ?? options.member.repair.latency
        let history = HistoryOptions(arguments, latency: options.member.repair.latency)
        options.member.repair.historyDuration = history.duration
        options.member.repair.budgetPercent = history.budgetPercent
        options.address = .any(coordinator.family, port: 0)
        let text = arguments.text("address")
        if !text.isEmpty { options.address = try address(text, "address", of: arguments.descriptor.name) }
        options.via = coordinator
        options.dscp = arguments.integer("dscp")
        return options
    }

    /// The member's parameters once its socket has `addresses`.
    func configuration(at addresses: HostAddresses) -> TreePath.Configuration {
        var member = member
        member.node.join.addresses = addresses.own
        member.node.join.via = addresses.via
        member.node.coordinator = coordinator?.peerAddress
        return member
    }

    /// Where a tree's coordinator and source listen, if the parameter `listen` is `text`.
    static func listen(_ text: String = "") -> String { text.isEmpty ? ":\(ControlURL.defaultPort)" : text }

    static func address(_ text: String, _ parameter: String, of stage: String) throws(StageError)
        -> SocketAddress
    {
        let wrong = StageError.usage("\(stage): \(parameter) must be ADDRESS:PORT, not '\(text)'")
        guard let (host, port) = SocketAddress.split(text) else { throw wrong }
        if host.isEmpty { return .any(.ipv4, port: port) }
        guard let address = SocketAddress(host, port: port) else { throw wrong }
        return address
    }
}
