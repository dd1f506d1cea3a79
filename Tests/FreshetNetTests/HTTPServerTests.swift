import FreshetCore
import FreshetNet
import Glibc
import Testing

@Suite struct HTTPServerTests {
    private final class NotFound: HTTPHandler {
        func answer(_ request: HTTPRequest) -> HTTPAnswer { .sentence(404, "not found") }
    }

    /// A TCP connection from `host` to `port` of the loopback.
    private func call(_ port: Int, from host: String) throws -> Int32 {
        func place(_ host: String, _ port: Int) -> sockaddr_in {
            var place = sockaddr_in()
            place.sin_family = sa_family_t(AF_INET)
            place.sin_port = in_port_t(port).bigEndian
            place.sin_addr.s_addr = inet_addr(host)
            return place
        }
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var patience = timeval(tv_sec: 10, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size))
        let size = socklen_t(MemoryLayout<sockaddr_in>.size)
        var own = place(host, 0)
        let bound = withUnsafePointer(to: &own) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(descriptor, $0, size) }
        }
        var other = place("127.0.0.1", port)
        let connected = withUnsafePointer(to: &other) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(descriptor, $0, size) }
        }
        try #require(bound == 0 && connected == 0)
        return descriptor
    }

    @Test func `connections of one address that say nothing leave room for those of others`() throws {
        let server = try HTTPServer(
            address: "127.0.0.1", port: 0, connectionLimit: 10, handler: NotFound())
        let thread = LoopThread(name: "test-http") { server.run() }
        defer {
            server.stop()
            thread?.join()
        }
        var descriptors: [Int32] = []
        defer { for descriptor in descriptors { close(descriptor) } }
        for _ in 0..<20 { descriptors.append(try call(server.port, from: "127.0.0.2")) }
        let descriptor = try call(server.port, from: "127.0.0.3")
        descriptors.append(descriptor)
        let request = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
        #expect(send(descriptor, request, request.utf8.count, 0) == request.utf8.count)
        var answer = [UInt8](repeating: 0, count: 12)
        let count = recv(descriptor, &answer, answer.count, 0)
        #expect(count == 12 && String(decoding: answer, as: UTF8.self) == "HTTP/1.1 404")
    }
}
