import CLinux
package import FreshetCore
import FreshetThreads
import Glibc

/// A Unix socket for short texts. It is closed when it is released.
///
/// A name that begins with `@` is in the abstract namespace. It needs no disk, ends with its socket, and every user of this
/// network namespace can see it.
package final class UnixSocket: Sendable {
    /// What ``receive(until:)`` has got.
    package enum Reception: Equatable {
        case text(String)
        case end, timeout
    }

    /// The longest text.
    package static let byteLimit = 8192

    private let descriptor: Descriptor

    private init(_ number: Int32) throws(Errno) {
        guard number >= 0 else { throw Errno(errno) }
        descriptor = Descriptor(taking: number)
    }

    private convenience init(_ kind: __socket_type) throws(Errno) {
        try self.init(
            socket(AF_UNIX, Int32(kind.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0))
    }

    /// A socket that takes connections at `name`.
    package static func listen(at name: String) throws(Errno) -> UnixSocket {
        let socket = try UnixSocket(SOCK_SEQPACKET)
        try withAddress(name) { bind(socket.number, $0, $1) }
        guard Glibc.listen(socket.number, SOMAXCONN) == 0 else { throw Errno(errno) }
        return socket
    }

    /// A connection to the socket that listens at `name`.
    package static func connect(to name: String) throws(Errno) -> UnixSocket {
        let socket = try UnixSocket(SOCK_SEQPACKET)
        try withAddress(name) { Glibc.connect(socket.number, $0, $1) }
        return socket
    }

    /// Sends `text` to the datagram socket at `name`.
    package static func send(_ text: String, to name: String) throws(Errno) {
        let socket = try UnixSocket(SOCK_DGRAM)
        try withAddress(name) { Glibc.connect(socket.number, $0, $1) }
        guard socket.send(text) else { throw Errno(errno) }
    }

    /// The names that begin with `prefix`, and have no spaces.
    package static func names(withPrefix prefix: String) -> [String] {
        let fields = KernelFile.text(of: "/proc/net/unix").split(whereSeparator: \.isWhitespace)
        // Each accepted connection is listed under its listener's name too.
        return Set(fields.filter { $0.hasPrefix(prefix) }).sorted().map(String.init)
    }

    private static func withAddress(_ name: String, _ call: (UnsafePointer<sockaddr>, socklen_t) -> Int32)
        throws(Errno)
    {
        let bytes = name.hasPrefix("@") ? [0] + name.utf8.dropFirst() : Array(name.utf8) + [0]
        var address = sockaddr_un()
        guard bytes.count <= MemoryLayout.size(ofValue: address.sun_path) else { throw Errno(ENAMETOOLONG) }
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + bytes.count)
        let status = withUnsafePointer(to: address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { call($0, length) }
        }
        if status != 0 { throw Errno(errno) }
    }

    /// The descriptor to watch.
    package var number: Int32 { descriptor.number }

    /// The user of the process at the other end of a connection.
    package var peerUser: UInt32? { UInt32(exactly: clinux_peer_user(number)) }

    /// The next connection; `nil` when none waits.
    package func accept() -> UnixSocket? { try? UnixSocket(clinux_unix_accept(number)) }

    /// Sends one text, cut to ``byteLimit``. Returns false if the peer has left, or has no space for a second.
    @discardableResult
    package func send(_ text: String) -> Bool {
        var writable = pollfd(fd: number, events: Int16(POLLOUT), revents: 0)
        _ = poll(&writable, 1, 1000)
        return Glibc.send(number, text, min(text.utf8.count, UnixSocket.byteLimit), Int32(MSG_NOSIGNAL)) >= 0
    }

    /// Waits for the next text.
    package func receive(until deadline: Instant) -> Reception {
        var bytes = [UInt8](repeating: 0, count: UnixSocket.byteLimit)
        while true {
            let count = recv(number, &bytes, bytes.count, 0)
            if count > 0 { return .text(String(decoding: bytes[..<count], as: UTF8.self)) }
            if count == 0 || errno != EAGAIN { return .end }
            if MonotonicClock.now >= deadline { return .timeout }
            Poller.wait(for: number, until: deadline + .milliseconds(1))
        }
    }
}
