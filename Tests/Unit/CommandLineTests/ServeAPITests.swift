import Foundation
import TestSupport
import Testing

/// The API's changes are saved.
@Suite(.serialized, .timeLimit(.minutes(10)))
struct ServeAPITests {
    private static let api = "api: { token: 'sesame' },"
    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    /// Requests `path` below `/api` with the token.
    @discardableResult
    private func call(
        _ served: Served, _ method: String, _ path: String, _ body: String = "", header: String = "A: b"
    )
        async throws -> (status: Int, object: [String: Any])
    {
        let (status, text) = try await served.request(
            "/api/" + path, "-X", method, "-H", "Authorization: Bearer sesame", "-H", header, "-d", body)
        return (status, (try? JSONSerialization.jsonObject(with: Data(text.utf8))) as? [String: Any] ?? [:])
    }

    private func titles(_ served: Served) async throws -> [String] {
        let rows = try await call(served, "GET", "overview").object["channels"] as? [[String: Any]]
        return rows?.compactMap { $0["title"] as? String } ?? []
    }

    private func check() async throws -> Outcome {
        try await Running(
            Freshet.path, ["check", scratch.file("service.json5")],
            environment: ["XDG_STATE_HOME": scratch.path]
        ).end()
    }

    @Test func `changes outlast a reload and SIGKILL, until the service file changes the channel`()
        async throws
    {
        let idle = "source: '\(Place.local().url())', 'on-demand': true"
        func file(_ title: String) -> String {
            "\(Self.api) channels: { a: { \(idle), title: '\(title)' }, b: { \(idle) }, c: { \(idle) } }"
        }
        var served = try await Served(file("First"), in: scratch)
        for status in [201, 412] {
            let body = "{ \(idle), access: 'token' }"
            #expect(
                try await call(served, "PUT", "channels/d", body, header: "If-None-Match: *").status == status
            )
        }
        #expect(try await call(served, "PATCH", "channels/a", "{ title: 'API' }").status == 200)
        #expect(try await call(served, "DELETE", "channels/b").status == 204)
        try await served.reload(file("First"), until: "0 added, 0 changed, 0 removed")
        #expect(try await titles(served) == ["API", "c", "d"])
        try await served.process.stop(SIGKILL)
        #expect(try await check().output.contains("b: removed"))

        served = try await Served(file("First"), in: scratch)
        #expect(try await titles(served) == ["API", "c", "d"])
        #expect(try await served.request("/d/stream.ts").status == 401)
        #expect(try await call(served, "GET", "channels/a/settings").object["title"] as? String == "API")
        #expect(try await served.request("/api/channels/a/settings").status == 401)
        #expect(try await call(served, "DELETE", "channels/b/settings").status == 204)
        try await served.reload(file("Second"), until: "reloaded")
        #expect(served.process.errors.contains("the API's change (title) no longer applies"))
        #expect(try await titles(served) == ["Second", "b", "c", "d"])

        let path = try #require(served.process.errors.firstMatch(of: #/changes are kept in (.+)/#)?.1)
        try "{".write(toFile: String(path), atomically: true, encoding: .utf8)
        try await served.reload(file("Third"), until: "not reloaded: the API's state file")
        #expect(try await call(served, "DELETE", "channels/d").status == 500)
        #expect(try await titles(served) == ["Second", "b", "c", "d"])
        #expect(try await served.process.stop().status == 0)
        let refused = try await check()
        #expect(
            refused.status == 2 && refused.errorLines.count == 1 && path.hasPrefix(scratch.path), "\(refused)"
        )
    }
}
