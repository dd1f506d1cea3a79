package import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// Answers STUN Binding requests on a thread of its own, until it is released.
package final class STUNResponder: Sendable {
    private let stop: Wakeup
    private let thread: LoopThread

    /// Listens on the UDP `port` of the HTTP server at `endpoint`.
    package init(beside endpoint: ListenAddress, port: Int) throws(StageError) {
        let (server, stop): (Server, Wakeup)
        do throws(SystemCallError) {
            stop = try Wakeup()
            server = try Server(at: endpoint.address, port: UInt16(port), stop: stop)
        } catch {
            throw .failure("\(error.message); without STUN, pages forward only within their own subnet")
        }
        guard let thread = LoopThread(name: "freshet-stun", { server.run() }) else {
            throw .failure("cannot start a thread")
        }
        (self.stop, self.thread) = (stop, thread)
    }

    deinit {
        stop.signal()
        thread.join()
    }
}

/// Only the responder's thread uses it.
private final class Server: @unchecked Sendable {
    private static let batchCount = 16

    private var poller: Poller
    private var sockets: [MessageSocket] = []
    /// A response is hardly longer than its request. This also bounds what a forged sender address can draw.
    private var limit = RateLimit(interval: .microseconds(200), burst: 5000)
    private var reader = DatagramReader(capacity: Server.batchCount)
    /// Declared last, so that it outlives the reader's packets. A local variable may be released sooner.
    private let pool = PacketPool(slotCount: 2 * Server.batchCount)

    init(at host: String, port: UInt16, stop: Wakeup) throws(SystemCallError) {
        poller = try Poller()
        // The HTTP server takes both families at "::".
        for address in (host == "::" ? [host, "0.0.0.0"] : [host]).compactMap({
            SocketAddress($0, port: port)
        }) {
            let socket = try MessageSocket(address, isShared: false)
            socket.socket.reportDestination()
            try poller.add(socket.socket.number, tag: UInt64(sockets.count))
            sockets.append(socket)
        }
        try poller.add(stop.number, tag: .max)
    }

    func run() {
        while let count = try? poller.wait(until: nil) {
            for index in 0..<count {
                if poller[index].tag == .max { return }
                let socket = sockets[Int(poller[index].tag)]
                _ = reader.receive(socket.socket, limit: Server.batchCount, pool: pool)
                while let packet = reader.next(pool: pool) {
                    guard let request = STUNBinding(parsing: packet.bytes), limit.take(at: reader.readAt)
                    else {
                        continue
                    }
                    // A browser takes the response only from the address that it asked.
                    let response = request.response(to: reader.sender.peerAddress)
                    _ = socket.socket.send(response.span.bytes, to: reader.sender, from: reader.localAddress)
                }
            }
        }
    }
}
