import Foundation

/// An HTTP client that asks for a path on the loopback and never reads.
public final class StalledClient: Sendable {
    private let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)

    /// Connects and sends the request.
    public init(port: Int, path: String) throws {
        var size: Int32 = 4096
        setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &size, 4)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(port).bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let connected = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        let request = "GET \(path) HTTP/1.1\r\nHost: a\r\n\r\n"
        guard connected == 0, send(descriptor, request, request.utf8.count, 0) == request.utf8.count else {
            throw TimedOut("a connection to port \(port)")
        }
    }

    deinit { close(descriptor) }
}
