import CLinux
import FreshetCore

/// A TCP connection that does not block. It is closed when it is released.
package final class TCPConnection: Sendable {
    /// The other end. An IPv4 address is not mapped into IPv6.
    package let peer: SocketAddress
    private let descriptor: Descriptor

    init(_ descriptor: consuming Descriptor, peer: SocketAddress) {
        self.descriptor = descriptor
        self.peer = peer
    }

    /// Begins to connect to `peer`. The socket becomes writable when that has succeeded, or has left an ``error``.
    convenience init(to peer: SocketAddress, from local: SocketAddress?) throws(Errno) {
        var raw = peer.raw
        var own = local?.raw ?? clinux_address()
        let result = clinux_tcp_connect(&raw, &own)
        guard result >= 0 else { throw Errno(-result) }
        self.init(Descriptor(taking: result), peer: peer)
    }

    /// The descriptor to watch.
    package var number: Int32 { descriptor.number }

    /// This end.
    var local: SocketAddress? {
        var raw = clinux_address()
        return clinux_local_address(number, &raw) < 0 ? nil : SocketAddress(raw: raw)
    }

    /// The error that has ended it. The kernel reports that once.
    var error: Errno? {
        let result = clinux_tcp_error(number)
        return result < 0 ? Errno(-result) : nil
    }

    /// The bytes in the kernel that are unsent or unacknowledged.
    var queuedByteCount: Int { Int(max(0, clinux_tcp_queued_byte_count(number))) }

    /// True when bytes wait to be read.
    var hasInput: Bool { clinux_unread_byte_count(number) > 0 }

    /// The time since data was last sent. For a new connection, that is how long it has waited in the listen backlog.
    var timeSinceSend: Nanoseconds { .milliseconds(Int64(clinux_tcp_milliseconds_since_send(number))) }

    func set(_ option: TCPOption) { option.apply(to: number) }

    /// Reads into `buffer`, and returns how many bytes have come, perhaps none; `nil` at the end or after a reset.
    package func receive(into buffer: inout [UInt8]) -> Int? {
        buffer.withUnsafeMutableBytes { receive(into: $0) }
    }

    func receive(into buffer: UnsafeMutableRawBufferPointer) -> Int? {
        let result = systemCall { clinux_tcp_receive(number, buffer.baseAddress, buffer.count) }
        return result > 0 ? Int(result) : result == -Errno.wouldBlock.code ? 0 : nil
    }

    /// Returns how many of `bytes` were sent. An error sends none, and the next read reports it.
    package func send(_ bytes: [UInt8]) -> Int { bytes.withUnsafeBytes { send($0) } }

    func send(_ bytes: UnsafeRawBufferPointer) -> Int {
        Int(max(0, systemCall { clinux_tcp_send(number, bytes.baseAddress, bytes.count) }))
    }

    /// Sends the end of the stream, and goes on receiving.
    package func shutDown() { _ = clinux_tcp_shut_down(number) }
}
