import FreshetCore
import FreshetNet
import Glibc

/// Where a service takes the requests of `freshet reload`. Like SIGHUP, they are only for root and the service's own user.
struct ReloadSocket {
    /// Other users' connections cannot keep the service's thread from its work.
    private static let turnLimit = 64
    private static let requestTimeout = Nanoseconds.seconds(2)

    private let socket: UnixSocket
    private let path: String
    private let pathDigest: String

    /// The socket of a service that starts with `configuration`.
    init(_ configuration: ServiceConfiguration) throws(Errno) {
        socket = try UnixSocket.listen(at: RunningService.socketName(for: configuration))
        path = configuration.path
        pathDigest = RunningService.pathDigest(ofServiceFile: path)
    }

    /// The descriptor to watch.
    var number: Int32 { socket.number }

    /// Answers each waiting request for this service's file with the messages that `reload` returns.
    func serve(by reload: () -> [ReloadMessage]) {
        for _ in 0..<ReloadSocket.turnLimit {
            guard let client = socket.accept() else { return }
            guard [0, geteuid()].contains(client.peerUser),
                case .text(let text) = client.receive(until: MonotonicClock.now + ReloadSocket.requestTimeout),
                case .request(let digest, let identity) = ReloadMessage(text)
            else { continue }
            // A container may have another file at the same path.
            let own = ReloadMessage.identity(of: path)
            guard own.isEmpty || identity.isEmpty ? digest == pathDigest : identity == own else {
                client.send(ReloadMessage.otherFile.text)
                continue
            }
            client.send(ReloadMessage.accepted.text)
            for message in reload() {
                guard client.send(message.text) else { break }
            }
        }
    }
}
