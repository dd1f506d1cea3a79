package import FreshetCore
package import FreshetNet
internal import Glibc

/// The HTTP server at a ``ListenAddress``, known to its streams by a ``ServerHandle``. Ends when it is released.
package final class HTTPService: Sendable {
    /// For changes while it runs.
    package let server: HTTPServer
    private let handle: ServerHandle

    /// Serves at `endpoint` from now on. Streams are resumed at most every `writeInterval`. An `https://` address needs a
    /// `policy` with an identity.
    package init(
        at endpoint: ListenAddress, policy: HTTPServer.Policy, handle: ServerHandle = ServerHandle(),
        loopCount: Int = 1,
        writeInterval: Nanoseconds = .zero, handler: any HTTPHandler
    ) throws(StageError) {
        guard endpoint.isSecure == (policy.identity != nil) else {
            throw .usage(
                "\(endpoint.url(port: endpoint.port)) \(endpoint.isSecure ? "needs a" : "cannot use a") TLS certificate"
            )
        }
        let listener = try HTTPService.listen(at: endpoint)
        do {
            server = try HTTPServer(
                listener, policy: policy, loopCount: loopCount, writeInterval: writeInterval, handler: handler
            )
        } catch { throw .failure(error.message) }
        self.handle = handle
        handle.set(server)
    }

    deinit { stop() }

    /// Opens `endpoint` for a server. Its address may overlap with those of the `replaced` listeners.
    package static func listen(at endpoint: ListenAddress, replacing replaced: [TCPListener] = [])
        throws(StageError) -> TCPListener
    {
        do {
            return try HTTPServer.listen(address: endpoint.address, port: endpoint.port, replacing: replaced)
        } catch {
            let hint =
                error.errno == .addressInUse ? ": another program listens there; choose another port" : ""
            throw .failure(error.message + hint)
        }
    }

    /// One for each processor that the process may use, and at most eight.
    package static var defaultLoopCount: Int { min(8, Processors.available.count) }

    /// The connection limit of a server for `clientLimit` clients of streams. One address may have four fifths of it,
    /// and HLS players and the files of pages need connections too.
    package static func connectionLimit(forClients clientLimit: Int) -> Int { clientLimit * 5 / 4 + 1024 }

    /// The port that it listens on.
    package var port: Int { server.port }

    /// Ends serving, and waits for the threads.
    package func stop() {
        server.stop()
        handle.set(nil)
    }
}
