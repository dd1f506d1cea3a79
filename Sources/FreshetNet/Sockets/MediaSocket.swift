import CLinux
package import FreshetCore
import Glibc

/// What the kernel has measured of a TCP connection's path.
package struct TCPPath: Sendable {
    /// The smoothed round trip.
    package var roundTrip = Nanoseconds.zero
    /// The segments with data that have been sent.
    package var segmentCount = 0
    /// The retransmissions among them.
    package var retransmittedCount = 0
    /// The bytes that wait for the congestion window.
    package var unsentByteCount = 0

    /// A path that has carried nothing.
    package init() {}
}

/// A TCP connection that carries media. It asks for BBR, since CUBIC takes each random loss on a long path for congestion.
package struct MediaSocket {
    /// False where the kernel lacks BBR, or does not allow this process to choose it.
    package let usesBBR: Bool
    private weak var connection: TCPConnection?

    /// Asks for BBR on `connection`. An accepted socket must ask itself, because a route can override its listener.
    @discardableResult
    init(_ connection: TCPConnection) {
        self.connection = connection
        usesBBR = setsockopt(connection.number, Int32(IPPROTO_TCP), TCP_CONGESTION, "bbr", 3) == 0
    }

    /// Its path now; `nil` once the connection has been released.
    package var path: TCPPath? {
        guard let connection else { return nil }
        let raw = clinux_tcp_path_of(connection.number)
        var path = TCPPath()
        path.roundTrip = .microseconds(Int64(raw.round_trip_microseconds))
        path.segmentCount = Int(raw.segment_count)
        path.retransmittedCount = Int(raw.retransmitted_count)
        path.unsentByteCount = Int(raw.unsent_byte_count)
        return path
    }
}
