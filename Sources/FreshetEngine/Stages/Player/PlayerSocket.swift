internal import CLinux
internal import FreshetCore
internal import FreshetNet
internal import Glibc

/// A pair of Unix sockets to a player. Unlike a port or a named pipe, it is closed to the host's other users. No call
/// blocks, although the player's end does.
final class PlayerSocket {
    private static let lineLimit = 4096

    private let own: Descriptor
    private let other: Descriptor
    private var line: [UInt8] = []

    init() throws(StageError) {
        var ends: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw .failure("cannot create a socket for the player (\(String(cString: strerror(errno))))")
        }
        own = Descriptor(taking: ends[0])
        other = Descriptor(taking: ends[1])
    }

    var ownEnd: Int32 { own.number }
    var playerEnd: Int32 { other.number }

    /// The bytes that the player has not read yet.
    var unreadByteCount: Int { Int(max(0, clinux_unread_byte_count(playerEnd))) }

    /// Writes as many of `bytes` as fit, and returns their number.
    func write(_ bytes: UnsafeRawBufferPointer) -> Int {
        max(0, send(ownEnd, bytes.baseAddress, bytes.count, Int32(MSG_DONTWAIT | MSG_NOSIGNAL)))
    }

    /// Writes a short command, which goes whole or not at all. Returns false if the player has too many waiting.
    @discardableResult
    func write(line: String) -> Bool {
        Array((line + "\n").utf8).withUnsafeBytes { write($0) == $0.count }
    }

    /// The player reads the end of the file after what was written.
    func closeWriting() { shutdown(ownEnd, Int32(SHUT_WR)) }

    /// Takes back what the player has not read.
    func discardUnread() {
        withUnsafeTemporaryAllocation(byteCount: 1 << 14, alignment: 1) { buffer in
            while recv(playerEnd, buffer.baseAddress, buffer.count, Int32(MSG_DONTWAIT)) > 0 {}
        }
    }

    /// The whole lines that the player has written since the last call. A long one is cut short.
    func readLines() -> [String] {
        var lines: [String] = []
        withUnsafeTemporaryAllocation(byteCount: PlayerSocket.lineLimit, alignment: 1) { buffer in
            while case let count = recv(ownEnd, buffer.baseAddress, buffer.count, Int32(MSG_DONTWAIT)),
                count > 0
            {
                for byte in buffer[..<count] {
                    if byte == UInt8(ascii: "\n") {
                        lines.append(String(decoding: line, as: UTF8.self))
                        line.removeAll(keepingCapacity: true)
                    } else if byte >= 0x20, line.count < PlayerSocket.lineLimit {
                        line.append(byte)
                    }
                }
            }
        }
        return lines
    }
}
