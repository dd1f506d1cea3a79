import FreshetCore
import Testing

@testable import FreshetNet

@Suite struct HTTPRouterTests {
    /// Holds its reports back until it is told.
    private final class Handler: HTTPHandler, @unchecked Sendable {
        let condition = Condition()
        var isHeld = true
        var made: [String] = []
        var deliveredCount = 0

        func isReport(_ request: HTTPRequest) -> Bool { request.path == "/report" }

        func answer(_ request: HTTPRequest) -> HTTPAnswer {
            change { made.append("\(request.method.rawValue) \(request.authorization)") }
            if isReport(request) { _ = wait { !isHeld } }
            return .sentence(200, "")
        }

        func change(_ body: () -> Void) {
            condition.withLock(body)
            condition.broadcast()
        }

        func wait(until isMet: () -> Bool) -> Bool {
            condition.withLock { condition.wait(timeout: .seconds(60), until: isMet) }
        }
    }

    @Test func `a report delays no player, and is made once for those who wait for the same`() throws {
        let handler = Handler()
        let router = try HTTPRouter(handler)
        func submit(_ method: HTTPRequest.Method, _ path: String, as token: String, port: UInt16 = 1) {
            var request = HTTPRequest(method: method, path: path, client: .loopback(.ipv4, port: port))
            request.authorization = token
            router.submit(RouteJob(request) { _ in handler.change { handler.deliveredCount += 1 } })
        }
        submit(.get, "/report", as: "first")
        try #require(handler.wait { handler.made.count == 1 })
        for port in 0..<UInt16(40) { submit(.get, "/report", as: port < 20 ? "a" : "b", port: port) }
        for _ in 0..<2 { submit(.post, "/report", as: "a") }
        submit(.get, "/segment", as: "player")
        #expect(handler.wait { handler.deliveredCount == 1 })
        handler.change { handler.isHeld = false }
        try #require(handler.wait { handler.deliveredCount == 44 })
        #expect(handler.made == ["GET first", "GET player", "GET a", "GET b", "POST a", "POST a"])
        router.stop()
    }
}
