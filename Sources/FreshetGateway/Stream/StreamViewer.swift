package import FreshetNet
internal import Synchronization

/// What an operator sees of one client of a stream.
package final class StreamViewer: Sendable {
    /// What a client reads.
    package enum Kind: String, Sendable { case ts, mp4, page, srt }

    private static let lastID = Atomic(0)

    /// No other viewer of this process has it.
    package let id = StreamViewer.lastID.add(1, ordering: .relaxed).newValue
    /// What it reads.
    package let kind: Kind
    /// Behind a trusted proxy, the address that the proxy reports.
    package let address: SocketAddress
    /// When it connected.
    package let start = WallTime.now
    private let sent = Atomic(0)
    private let disconnected = Atomic(false)

    init(_ kind: Kind, at address: SocketAddress) { (self.kind, self.address) = (kind, address) }

    /// The bytes that it has been given.
    package var sentByteCount: Int { sent.load(ordering: .relaxed) }

    var isDisconnected: Bool { disconnected.load(ordering: .relaxed) }

    func addSent(_ byteCount: Int) { sent.add(byteCount, ordering: .relaxed) }

    /// Has its server close the connection. The client may connect again.
    package func disconnect() { disconnected.store(true, ordering: .relaxed) }
}

/// The viewers of one stream.
final class ViewerList: Sendable {
    private let viewers = Mutex<[Int: StreamViewer]>([:])

    /// Those that have not been disconnected, in no order.
    var connected: [StreamViewer] { viewers.withLock { $0.values.filter { !$0.isDisconnected } } }

    func add(_ viewer: StreamViewer) { viewers.withLock { $0[viewer.id] = viewer } }

    func remove(_ viewer: StreamViewer) { viewers.withLock { $0[viewer.id] = nil } }
}
