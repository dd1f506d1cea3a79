import CFFmpeg
import FreshetCore
import Glibc

/// The datagrams of a UDP socket that somebody else owns, as one sequence of bytes.
final class DatagramBytes: MediaBytes {
    private let socket: Int32
    private let url: String
    private let timeout: SilenceTimeout
    /// A shorter read would lose the rest of its datagram.
    private var datagram = [UInt8](repeating: 0, count: 65_536)
    private var unread = 0..<0

    /// Reads `socket`, which messages call `url`. It may be silent for `timeout`; zero is for ever.
    init(socket: Int32, url: String, timeout: Nanoseconds) {
        self.socket = socket
        self.url = url
        self.timeout = SilenceTimeout(timeout)
    }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        timeout.restart()
        while unread.isEmpty {
            let outcome = cffmpeg_wait_readable(socket, timeout.milliseconds(upTo: -1))
            if outcome < 0 { return 0 }
            if outcome == 0, timeout.isOver { throw .failure("\(url) broke off: \(timeout.silence)") }
            let count = recv(socket, &datagram, datagram.count, Int32(MSG_DONTWAIT))
            guard count >= 0 || errno == EAGAIN || errno == EINTR else {
                throw .failure("cannot read \(url): \(FileBytes.errorText())")
            }
            unread = 0..<max(0, count)
        }
        let taken = unread.prefix(buffer.count)
        buffer.copyBytes(from: datagram[taken])
        unread = unread.dropFirst(taken.count)
        return taken.count
    }
}
