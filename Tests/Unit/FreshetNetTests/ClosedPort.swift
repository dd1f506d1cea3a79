import FreshetNet
import Testing

/// A port on the loopback that refuses what is sent to it, and that no other test can take meanwhile, as it could one
/// that was given back: its socket listens to one sender alone, who never speaks.
final class ClosedPort {
    private let holder: Listener

    var address: SocketAddress { holder.address }

    init() throws {
        holder = try Listener()
        try holder.socket.connect(holder.address)
    }

    /// From now on the port takes what comes from `sender`.
    func open(to sender: SocketAddress) throws -> Listener {
        try holder.socket.connect(sender)
        return holder
    }
}
