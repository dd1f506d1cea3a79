import Glibc

/// An option of a TCP socket. Connections inherit those of their listener.
enum TCPOption {
    /// After `idle` seconds of silence, the kernel sends up to `count` probes, one every `interval` seconds.
    case keepAlive(idle: Int, interval: Int, count: Int)
    /// The connection ends when sent bytes stay unacknowledged for so many seconds. No probes are sent meanwhile.
    case userTimeout(seconds: Int)
    /// The kernel takes no more while so many bytes are unsent. Those in flight do not count.
    case unsentLimit(Int)
    /// A send buffer of a fixed size.
    case sendBuffer(Int)
    /// The kernel sizes the buffers again. Linux has this from 5.14 on.
    case automaticBuffers
    /// Closing resets the connection, which leaves nothing behind in the kernel.
    case resetOnClose
    /// Closing ends the connection in order, as it does by default.
    case finishOnClose

    /// `SO_BUF_LOCK`, which older headers lack.
    private static let bufferLock: Int32 = 72

    /// A connection works without any of them, so failures are ignored.
    func apply(to socket: Int32) {
        func set(_ name: Int32, _ values: Int..., level: Int32 = Int32(IPPROTO_TCP)) {
            setsockopt(socket, level, name, values.map { Int32(clamping: $0) }, socklen_t(4 * values.count))
        }
        switch self {
        case .keepAlive(let idle, let interval, let count):
            set(SO_KEEPALIVE, 1, level: SOL_SOCKET)
            set(TCP_KEEPIDLE, idle)
            set(TCP_KEEPINTVL, interval)
            set(TCP_KEEPCNT, count)
        case .userTimeout(let seconds): set(TCP_USER_TIMEOUT, seconds * 1000)
        case .unsentLimit(let byteCount): set(TCP_NOTSENT_LOWAT, byteCount)
        // The kernel doubles the value.
        case .sendBuffer(let byteCount): set(SO_SNDBUF, byteCount / 2, level: SOL_SOCKET)
        case .automaticBuffers: set(Self.bufferLock, 0, level: SOL_SOCKET)
        case .resetOnClose: set(SO_LINGER, 1, 0, level: SOL_SOCKET)
        case .finishOnClose: set(SO_LINGER, 0, 0, level: SOL_SOCKET)
        }
    }
}
