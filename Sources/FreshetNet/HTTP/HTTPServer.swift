import CHTTPServer
import CLinux
package import FreshetCore
import Glibc
import Synchronization

/// A server of HTTP/1.1, HTTPS and WebSockets.
///
/// ``run()`` belongs to one thread of the caller's; the other methods are for any. A connection keeps at most 64 KB that
/// the kernel did not take, beside the kernel's send buffer of 256 KB. Whole bodies and WebSocket messages are not copied.
/// A request that takes longer than 5 s, and a client that takes nothing for 30 s, are closed.
package final class HTTPServer: @unchecked Sendable {
    // Safe to share: the C server takes these calls from any thread. The handler is called by run()'s thread only,
    // and by deinit, when no other reference is left.
    private let server: OpaquePointer
    private let dispatcher: HTTPDispatcher

    /// Listens on the numeric `address` and `port` (0: any), with at most `connectionLimit` connections at once, which
    /// the addresses they come from share (``SharedPlaces``); more are closed as they come. Streamed bodies are resumed
    /// at most every `wakeInterval`.
    package init(
        address: String, port: Int, connectionLimit: Int, wakeInterval: Nanoseconds = .zero,
        handler: any HTTPHandler
    ) throws(SystemCallError) {
        let failure = "cannot serve HTTP on \(address) port \(port)"
        guard let local = UInt16(exactly: port).flatMap({ SocketAddress(address, port: $0) }) else {
            throw SystemCallError(failure, .invalidArgument)
        }
        dispatcher = HTTPDispatcher(handler, connectionLimit: connectionLimit)
        let callbacks = dispatcher.callbacks
        var code: Int32 = 0
        var message = [CChar](repeating: 0, count: 512)
        let opened = withUnsafePointer(to: local.raw.bytes) { bytes in
            chttp_open(
                UnsafeRawPointer(bytes).assumingMemoryBound(to: sockaddr.self), socklen_t(local.raw.length),
                Int32(wakeInterval.count / 1000), callbacks, &code, &message, message.count)
        }
        guard let opened else {
            throw code == 0
                ? SystemCallError(message: ControlHub.text(message)) : SystemCallError(failure, Errno(code))
        }
        server = opened
    }

    deinit { withExtendedLifetime(dispatcher) { chttp_close(server) } }

    /// The connections that it has closed at once for lack of descriptors.
    package var shedCount: Int { chttp_shed_count(server) }

    /// The port that is listened on.
    package var port: Int { Int(chttp_port(server)) }

    /// New connections speak HTTPS with `identity`. Open ones stay as they are.
    package func use(_ identity: TLSIdentity) {
        withExtendedLifetime(identity) { chttp_set_tls(server, identity.context) }
    }

    /// Believes the forwarding headers of `proxies` from now on, and does not limit their connections by address.
    package func trust(_ proxies: TrustedProxies) { dispatcher.proxies.withLock { $0 = proxies } }

    /// Changes the most connections. Those that are open stay.
    package func setConnectionLimit(_ limit: Int) {
        dispatcher.connectionLimit.store(limit, ordering: .relaxed)
    }

    /// Serves until ``stop()``.
    package func run() { chttp_run(server) }

    /// Streamed bodies that had nothing may have something now. Cheap while an earlier wake is on its way.
    package func wake() { chttp_wake(server) }

    /// WebSockets that had nothing may have something now. This does not wait for the `wakeInterval`.
    package func wakeWebSockets() { chttp_wake_websockets(server) }

    /// Ends ``run()``.
    package func stop() { chttp_stop(server) }
}
