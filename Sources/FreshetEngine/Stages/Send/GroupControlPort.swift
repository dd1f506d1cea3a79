internal import FreshetNet
internal import FreshetWire

/// A sender's membership of one group's RTCP port, where the members send their NACKs.
struct GroupControlPort {
    /// The receive buffer: the system's default.
    private static let bufferByteCount = 212_992

    let port: ControlPort
    /// The channel that sends to the group.
    let channel: Int
    /// This host's address on the group's interface.
    private(set) var host: PeerAddress?
    private let address: SocketAddress
    private let interfaceName: String?

    /// Joins the group that `request` names.
    init(_ request: DestinationRequest, channel: Int) throws(SystemCallError) {
        let address = request.url.controlAddress ?? request.url.address
        let name = request.url.interface ?? request.interface
        let interface = try name.map { (name) throws(SystemCallError) in try NetworkInterface.named(name) }
        // The membership excludes this host, or the kernel would copy each packet of the stream back to it. Members on
        // this host therefore also send their RTCP to the source by unicast (``GroupPath``).
        let outgoing = interface ?? NetworkInterface.sending(to: address)
        let own = outgoing.flatMap { $0.isLoopback ? nil : $0.address(of: address.family) }
        port = ControlPort(
            try ListeningSocket(
                address, interface: name, source: nil, except: own,
                bufferByteCount: GroupControlPort.bufferByteCount))
        self.channel = channel
        self.address = address
        interfaceName = interface?.name
        host = NetworkInterface.host(on: interface, towards: address)
    }

    /// Interfaces or addresses have changed: joins again if the membership has gone, and updates ``host``.
    mutating func confirm() {
        port.confirm()
        let interface = interfaceName.flatMap { try? NetworkInterface.named($0) }
        if interfaceName == nil || interface != nil {
            host = NetworkInterface.host(on: interface, towards: address)
        }
    }
}
