package import FreshetCore
package import FreshetNet
internal import Synchronization

/// Wakes a server from any thread, for as long as there is one.
package final class ServerWaker: Sendable {
    private let server = Mutex<HTTPServer?>(nil)
    private let wakeOther = Mutex<(@Sendable () -> Void)?>(nil)

    /// A waker without a server.
    package init() {}

    /// The server from now on.
    func set(_ server: HTTPServer?) { self.server.withLock { $0 = server } }

    /// The connections that its server has closed at once for lack of descriptors.
    package var shedCount: Int { server.withLock { $0?.shedCount ?? 0 } }

    /// The port that its server listens on; 0 without one.
    package var port: Int { server.withLock { $0?.port ?? 0 } }

    /// Clients that had nothing may have something now.
    package func wake() {
        server.withLock { $0?.wake() }
        wakeOther.withLock { $0?() }
    }

    /// WebSockets that had nothing may have something now. They are resumed at once.
    package func wakeWebSockets() { server.withLock { $0?.wakeWebSockets() } }

    /// From now on, also calls `wake` for a second server of the same streams.
    package func alsoWake(_ wake: (@Sendable () -> Void)?) { wakeOther.withLock { $0 = wake } }
}

/// An HTTP server on a thread of its own. Ends when it is released.
package final class HTTPService: Sendable {
    /// The port that it listens on.
    package let port: Int
    private let waker: ServerWaker
    private let server: HTTPServer
    private let thread: LoopThread

    /// Serves at `place` from now on. `waker` resumes its streams, at most every `wakeInterval`. An
    /// `https://` address needs an `identity`.
    package init(
        at place: ListenAddress, identity: TLSIdentity? = nil, proxies: TrustedProxies = TrustedProxies(),
        connectionLimit: Int, waker: ServerWaker = ServerWaker(),
        wakeInterval: Nanoseconds = .zero, handler: any HTTPHandler
    ) throws(StageError) {
        guard place.isSecure == (identity != nil) else {
            throw .usage(
                "\(place.url(port: place.port)) \(place.isSecure ? "needs a" : "cannot use a") TLS certificate"
            )
        }
        let server: HTTPServer
        do throws(SystemCallError) {
            server = try HTTPServer(
                address: place.address, port: place.port, connectionLimit: connectionLimit,
                wakeInterval: wakeInterval, handler: handler)
        } catch {
            let hint =
                error.errno == .addressInUse ? ": another program listens there; choose another port" : ""
            throw .failure(error.message + hint)
        }
        if let identity { server.use(identity) }
        server.trust(proxies)
        waker.set(server)
        guard let thread = LoopThread(name: "freshet-http", { server.run() }) else {
            waker.set(nil)
            throw .failure("cannot start a thread")
        }
        self.server = server
        self.thread = thread
        self.waker = waker
        port = server.port
    }

    deinit { stop() }

    /// Renews the certificate of an HTTPS server, and replaces the trusted proxies and the limit. Open connections stay.
    package func update(identity: TLSIdentity?, proxies: TrustedProxies, connectionLimit: Int) {
        server.setConnectionLimit(connectionLimit)
        if let identity { server.use(identity) }
        server.trust(proxies)
    }

    /// Ends serving, and waits for the thread.
    func stop() {
        server.stop()
        thread.join()
        waker.set(nil)
    }
}
