import Glibc

/// Takes the connections of a port, and closes at once those for which the process has no descriptor to spare.
final class Acceptor {
    /// Connections that are accepted before the loop does other work.
    private static let turnLimit = 32

    private let listener: TCPListener
    private let admit: (TCPConnection, ConnectionLoop) -> Void
    private let noteShed: () -> Void
    /// Descriptors from this number on are left to the rest of the process, such as a recording's next file.
    private let descriptorLimit: Int
    /// It is given up to refuse a connection when there is no other. Otherwise that would wake the loop for ever.
    private var spare = try? Wakeup()

    /// An acceptor that passes the connections of `listener` to `admit`, on the loop's thread.
    init(
        _ listener: TCPListener, noteShed: @escaping () -> Void = {},
        admit: @escaping (TCPConnection, ConnectionLoop) -> Void
    ) {
        self.listener = listener
        self.admit = admit
        self.noteShed = noteShed
        let limit = sysconf(Int32(_SC_OPEN_MAX))
        descriptorLimit = limit - min(limit / 16, 256)
    }

    /// The descriptor to watch.
    var number: Int32 { listener.number }

    func accept(on loop: ConnectionLoop) {
        do {
            for _ in 0..<Self.turnLimit {
                guard let socket = try listener.accept() else { return }
                if socket.number < descriptorLimit { admit(socket, loop) } else { noteShed() }
            }
        } catch {
            guard error.errno.code == EMFILE || error.errno.code == ENFILE else { return }
            spare = nil
            if (try? listener.accept()) != nil { noteShed() }
            spare = try? Wakeup()
        }
    }
}
