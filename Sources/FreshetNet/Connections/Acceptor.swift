import Glibc

/// Takes the connections of a port. While the server is at its limit, they wait in the listen backlog.
final class Acceptor {
    /// Connections that are accepted before the loop does other work.
    private static let turnLimit = 32

    private let listener: TCPListener
    private let canAccept: () -> Bool
    private let evictSilent: () -> Void
    private let admit: (TCPConnection, ConnectionLoop) -> Void
    /// It is given up for a connection when the process has no other descriptor.
    private var spare = try? Wakeup()

    /// An acceptor that passes the connections of `listener` to `admit` while `canAccept` is true, and calls `evictSilent`
    /// when one has to wait. All are called on the loop's thread.
    init(
        _ listener: TCPListener, canAccept: @escaping () -> Bool = { true },
        evictSilent: @escaping () -> Void = {}, admit: @escaping (TCPConnection, ConnectionLoop) -> Void
    ) {
        self.listener = listener
        self.canAccept = canAccept
        self.evictSilent = evictSilent
        self.admit = admit
    }

    /// The descriptor to watch.
    var number: Int32 { listener.number }

    /// To be called when a connection waits. Returns false if that has to go on waiting.
    func accept(on loop: ConnectionLoop) -> Bool {
        if spare == nil { spare = try? Wakeup() }
        var acceptedCount = 0
        do {
            while acceptedCount < Self.turnLimit, canAccept() {
                guard let socket = try listener.accept() else { return true }
                acceptedCount += 1
                admit(socket, loop)
            }
        } catch {
            guard error.errno.code == EMFILE || error.errno.code == ENFILE else { return true }
            if acceptedCount == 0, acceptWithSpare(on: loop) { return true }
        }
        if acceptedCount == 0 { evictSilent() }
        return acceptedCount > 0
    }

    private func acceptWithSpare(on loop: ConnectionLoop) -> Bool {
        spare = nil
        guard let socket = try? listener.accept() else { return false }
        admit(socket, loop)
        return true
    }
}
