import CWebSockets
package import FreshetCore

/// An HTTP server by libwebsockets, which is loaded by the first one.
///
/// ``run()`` belongs to one thread of the caller's; ``wake()`` and ``stop()`` are for any. Memory: 66 KB for the server.
/// A connection has up to 4 KB of headers, one piece of 64 KB that the kernel did not take, and the kernel's send buffer
/// of 256 KB. A request that takes longer than 5 s, and a client that takes nothing for 30 s, are closed.
package final class HTTPServer: @unchecked Sendable {
    // Safe to share: the C server takes `wake` and `stop` from any thread. The handler is called by run()'s thread only,
    // and by deinit, when no other reference is left.

    /// What the C server's callbacks get.
    private final class Owner {
        let handler: any HTTPHandler
        var connections: SharedPlaces

        init(_ handler: any HTTPHandler, connectionLimit: Int) {
            self.handler = handler
            connections = SharedPlaces(limit: connectionLimit)
        }

        static func at(_ pointer: UnsafeMutableRawPointer) -> Owner {
            Unmanaged<Owner>.fromOpaque(pointer).takeUnretainedValue()
        }
    }

    /// A streamed or pending body, which the C server holds until it releases it.
    private final class Source {
        let body: HTTPAnswer.Body

        init(_ body: HTTPAnswer.Body) { self.body = body }

        static func at(_ pointer: UnsafeMutableRawPointer) -> Source {
            Unmanaged<Source>.fromOpaque(pointer).takeUnretainedValue()
        }
    }

    private let server: OpaquePointer
    private let owner: Owner

    /// Listens on the numeric `address` and `port` (0: any), with at most `connectionLimit` connections at once, which
    /// the addresses they come from share (``SharedPlaces``); more are closed as they come. Streamed bodies are resumed
    /// at most every `wakeInterval`.
    package init(
        address: String, port: Int, connectionLimit: Int, wakeInterval: Nanoseconds = .zero,
        handler: any HTTPHandler
    ) throws(SystemCallError) {
        owner = Owner(handler, connectionLimit: connectionLimit)
        var code: Int32 = 0
        var message = [CChar](repeating: 0, count: 512)
        let opened = cws_open(
            address, Int32(port), Int32(connectionLimit), Int32(wakeInterval.count / 1000),
            HTTPServer.callbacks(owner), &code, &message, message.count)
        guard let opened else {
            if code != 0 {
                throw SystemCallError("cannot serve HTTP on \(address) port \(port)", Errno(code))
            }
            let words = message.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
            throw SystemCallError(message: String(decoding: words, as: UTF8.self))
        }
        server = opened
    }

    deinit { cws_close(server) }

    /// The port that is listened on.
    package var port: Int { Int(cws_port(server)) }

    /// Serves until ``stop()``.
    package func run() { cws_run(server) }

    /// Streamed bodies that had nothing may have something now. Cheap while an earlier wake is on its way.
    package func wake() { cws_wake(server) }

    /// WebSockets that had nothing may have something now. This does not wait for the `wakeInterval`.
    package func wakeWebSockets() { cws_wake(server) }

    /// Ends ``run()``.
    package func stop() { cws_stop(server) }

    private static func callbacks(_ owner: Owner) -> cws_handler {
        cws_handler(
            owner: Unmanaged.passUnretained(owner).toOpaque(),
            arrived: { owner, address in
                guard let client = SocketAddress(copying: UnsafeRawPointer(address)),
                    Owner.at(owner).connections.hasRoom(for: client)
                else { return 0 }
                Owner.at(owner).connections.take(for: client)
                return 1
            },
            left: { owner, address in
                guard let client = SocketAddress(copying: UnsafeRawPointer(address)) else { return }
                Owner.at(owner).connections.giveBack(from: client)
            },
            answer: { owner, request, answer in
                guard let request = HTTPServer.request(request.pointee) else { return }
                HTTPServer.fill(answer, Owner.at(owner).handler.answer(request))
            },
            poll: { source, answer in
                if case .later(let poll) = Source.at(source).body, let ready = poll() {
                    HTTPServer.fill(answer, ready)
                }
            },
            read: { source, buffer, capacity in
                guard case .stream(let stream) = Source.at(source).body else { return Int(CWS_END) }
                switch stream.read(into: .init(start: buffer, count: capacity)) {
                case .bytes(let count): return count
                case .later: return Int(CWS_LATER)
                case .end: return Int(CWS_END)
                }
            },
            release: { Unmanaged<Source>.fromOpaque($0).release() })
    }

    private static func request(_ raw: cws_request) -> HTTPRequest? {
        guard let client = SocketAddress(copying: UnsafeRawPointer(raw.address)) else { return nil }
        let method = HTTPRequest.Method(rawValue: String(cString: raw.method)) ?? .other
        var request = HTTPRequest(method: method, path: String(cString: raw.path), client: client)
        request.host = String(cString: raw.host)
        request.authorization = String(cString: raw.authorization)
        request.body =
            raw.is_body_refused != 0
            ? nil : Array(UnsafeBufferPointer(start: raw.body, count: raw.body_byte_count))
        return request
    }

    private static func fill(_ raw: UnsafeMutablePointer<cws_answer>, _ answer: HTTPAnswer) {
        raw.pointee.status = Int32(answer.status)
        for (name, value) in answer.headers.sorted(by: <) { cws_add_header(raw, name + ":", value) }
        if case .bytes(let bytes) = answer.body {
            bytes.withUnsafeBufferPointer { cws_set_body(raw, $0.baseAddress, $0.count) }
        } else {
            raw.pointee.source = Unmanaged.passRetained(Source(answer.body)).toOpaque()
        }
    }
}
