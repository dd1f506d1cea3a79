internal import FreshetNet
internal import FreshetWire

/// A sender's membership of one group's RTCP port, where the members send their NACKs.
struct GroupControlPort {
    /// The receive buffer: the system's default.
    private static let bufferByteCount = 212_992

    let port: ControlPort
    /// The channel that sends to the group.
    let channel: Int
    /// The prefixes of the group's interface.
    private(set) var prefixes: [AddressPrefix]
    private let address: SocketAddress
    private let interfaceName: String?

    /// Joins the group that `request` names.
    init(_ request: DestinationRequest, channel: Int) throws(SystemCallError) {
        let address = request.url.controlAddress ?? request.url.address
        let name = request.url.interface ?? request.interface
        let interface = try name.map { (name) throws(SystemCallError) in try NetworkInterface.named(name) }
        let outgoing = interface ?? NetworkInterface.sending(to: address)
        port = ControlPort(
            try ListeningSocket(
                address, interface: name, source: nil, except: outgoing?.excludedSource(in: address),
                bufferByteCount: GroupControlPort.bufferByteCount))
        self.channel = channel
        self.address = address
        interfaceName = interface?.name
        prefixes = outgoing?.linkPrefixes ?? []
    }

    /// Interfaces or addresses have changed: joins again if the membership has gone, and updates ``prefixes``.
    mutating func confirm() {
        port.confirm()
        let interface = interfaceName.flatMap { try? NetworkInterface.named($0) }
        if interfaceName == nil || interface != nil {
            prefixes = (interface ?? NetworkInterface.sending(to: address))?.linkPrefixes ?? []
        }
    }
}

extension NetworkInterface {
    /// The source that a sender on this interface excludes from its membership of `group`.
    ///
    /// An IPv4 membership is plain, since FRR and pimd forward nothing to one that excludes a source. An IPv6 one excludes
    /// this host, or the stream would also reach sockets here that have joined the group on another interface. Members on
    /// this host therefore send their RTCP to the source by unicast too (``GroupPath``).
    func excludedSource(in group: SocketAddress) -> SocketAddress? {
        isLoopback || group.family == .ipv4 ? nil : address(of: .ipv6)
    }
}
