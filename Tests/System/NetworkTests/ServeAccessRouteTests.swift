import Foundation
import TestSupport
import Testing

/// Every route of a service with a closed channel, over HTTPS, with every kind of token.
@Suite(.timeLimit(.minutes(5)))
struct ServeAccessRouteTests {
    /// What only the closed channel `board` has in its details.
    private static let title = "Quarterly results"
    private static let outputs = [
        "/board/stream.ts", "/board/stream.mp4", "/board/index.m3u8", "/board/", "/board/live", "/board",
        "/board/a-later-route", "//board//stream.ts", "/board/stream.ts/", "/%62oard/stream.ts",
        "/board%2Fstream.ts", "/assets/../board/stream.ts", "/./board/stream.ts",
    ]
    private static let details = [
        "/api/channels/board", "/api/channels/board/tree", "//api//channels/%62oard/",
    ]
    private static let lists = [
        "/", "/index.html", "/api/channels", "/api/overview", "/api/openapi.json", "/metrics",
        "/channels.m3u",
    ]

    /// curl's options for a WebSocket handshake (RFC 6455 §1.3).
    private static let upgrade = [
        "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
    ].flatMap { ["-H", $0] }

    private let scratch: Scratch
    private let group = Place.group()

    init() throws { scratch = try Scratch() }

    /// How every request of this suite reaches the service.
    private func transport() async throws -> ClosedService.Transport {
        let certificate = try await TestCertificate("tls", in: scratch)
        return ClosedService.Transport(
            scheme: "https",
            members: "tls: { certificate: '\(certificate.chain)', key: '\(certificate.key)' },",
            curlOptions: ["--cacert", certificate.authority])
    }

    private func start(closesService: Bool) async throws -> ClosedService {
        let (own, clip) = (closesService ? "" : "access: 'token'", TestMedia.clip("clip.ts"))
        let list = "#EXTM3U\n#EXTINF:-1,Board import\n\(Place.group().url())\n"
        try Data(list.utf8).write(to: URL(fileURLWithPath: scratch.file("tv.m3u")))
        let members = """
            \(closesService ? "access: 'token'," : "")
            udpxy: { groups: '\(group.address)', interface: 'lo' }, import: { file: 'tv.m3u', \(own) },
            channels: {
              board: { source: '\(clip)', loop: true, title: '\(Self.title)', to: '\(group.url())',
                tree: true, listen: '127.0.0.1:\(Place.local().port)', \(own) },
              other: { source: '\(clip)', loop: true, 'on-demand': true, \(own) } }
            """
        return try await ClosedService(members, in: scratch, over: try await transport())
    }

    /// The ways to show `token`: the query's value, and curl's options.
    private func ways(_ token: String?) -> [(query: String?, options: [String])] {
        token.map { [($0, []), (nil, ["-H", "Authorization: Bearer \($0)"])] } ?? [(nil, [])]
    }

    @Test(arguments: [false, true])
    func `no route gives media or details for a missing, expired or other channel's token`(
        closesService: Bool
    )
        async throws
    {
        let service = try await start(closesService: closesService)
        let (expired, own) = (
            try await service.token("board", "--expires", "1s"), try await service.token("board")
        )
        // With this client, the group has a channel of its own, which is one more route.
        let proxied = try await service.watch(
            "/udp/\(group.address):\(group.port)", token: ClosedService.apiToken)
        let segment = try await expectOpened(service, by: own)
        try await service.watch("/board/stream.ts", token: own).process.stop()
        while try await service.request("/board/a-later-route", token: expired).status == 404 {}
        let page = try await service.request("/board/", token: expired)
        #expect(page.head.contains("text/html") && page.body.contains("This link has expired"))
        #expect(try await service.request("/").body.contains("a bearer token") == closesService)

        let groupChannel = "udp-\(group.address)-\(group.port)"
        var closed = Self.outputs + Self.details
        closed += ["/api/channels/board/log"]
        closed += [segment, "/board-import/stream.ts", "/api/channels/board-import"]
        closed += ["udp", "rtp"].map { "/\($0)/\(group.address):\(group.port)" }
        closed += ["/udp/\(group.address)%\(group.port)/label.ts", "/udp/\(group.address)~\(group.port)"]
        closed += ["/\(groupChannel)/stream.ts", "/api/channels/\(groupChannel)"]
        for token in [nil, expired, try await service.token("other"), String(own.dropLast())] {
            for (query, options) in ways(token) {
                for path in closed {
                    let response = try await service.request(path, token: query, options)
                    #expect([401, 403].contains(response.status), "\(path) \(token ?? ""): \(response.head)")
                    #expect(response.body.split(separator: "\n").count == 1 && response.body.count < 250)
                    #expect(response.head.contains("referrer-policy: no-referrer"))
                }
                let socket = try await service.request("/board/live", token: query, options + Self.upgrade)
                #expect(socket.status == 401, "\(token ?? ""): \(socket.head)")
                for path in Self.lists + ["/healthz", "/api/streams"] {
                    let response = try await service.request(path, token: query, options)
                    for detail in [Self.title, "\"board", "/board", group.address] {
                        #expect(!response.body.contains(detail), "\(path) \(token ?? "") shows \(detail)")
                    }
                    if closesService, !["/healthz", "/channels.m3u"].contains(path) {
                        #expect(response.status == 401, "\(path) \(token ?? "")")
                    }
                }
            }
        }
        for path in closed {
            #expect(try await service.request(path, ["-I"]).status == 401, "HEAD \(path)")
            #expect(try await service.request(path, ["-X", "DELETE"]).status != 204, "DELETE \(path)")
            let response = try await service.request(path, ["-X", "OPTIONS"])
            #expect(
                response.status == 401 || response.status == 204 && response.body.isEmpty, "OPTIONS \(path)")
        }
        try await expectOpenRoutes(service, closesService: closesService)
        try await proxied.process.stop()
        try await service.stop()
    }

    /// Checks what the channel's token `own` and the API's open. Returns the path of an HLS segment.
    private func expectOpened(_ service: ClosedService, by own: String) async throws -> String {
        for (query, options) in ways(own) + ways(ClosedService.apiToken) {
            for path in Self.outputs {
                let response = try await service.request(path, token: query, options + ["-I"])
                #expect([200, 400, 404, 426].contains(response.status), "\(path): \(response.head)")
                if path.contains("/board/stream") || path == "/board/" {
                    #expect(response.status == 200, "\(path)")
                }
            }
            let socket = try await service.request(
                "/board/live", token: query, options + Self.upgrade + ["-m", "2"])
            #expect(socket.status == 101, "\(socket.head)")
        }
        let playlist = try await service.request("/board/index.m3u8", token: own).body
        let segment = try #require(playlist.split(separator: "\n").last { !$0.hasPrefix("#") })
        #expect(segment.hasSuffix("?token=\(own)"))
        #expect(try await service.request("/board/\(segment)", ["-I"]).head.contains("video/mp2t"))

        let listed = try await service.request("/channels.m3u", token: own).body.split(separator: "\n")
        #expect(listed.filter { !$0.hasPrefix("#") } == [service.url("/board/stream.ts", token: own)[...]])
        let inspect = try await service.token("board", "--role", "inspect")
        for path in Self.details {
            #expect(try await service.request(path, token: own).status == 403)
            #expect(try await service.request(path, token: inspect).status == 200, "\(path)")
        }
        for (path, status) in [("log", 200), ("settings", 401), ("viewers", 401)] {
            #expect(try await service.request("/api/channels/board/" + path, token: own).status == 403)
            #expect(try await service.request("/api/channels/board/" + path, token: inspect).status == status)
        }
        #expect(try await service.request("/board/stream.ts", token: inspect).status == 403)
        for path in Self.details + Self.lists {
            let response = try await service.request(path, token: ClosedService.apiToken)
            #expect(
                response.status == 200 && response.head.contains("referrer-policy: no-referrer"), "\(path)")
            #expect(
                response.body.contains("board") || path.contains("index") || path.contains("openapi")
                    || path == "/")
        }
        return "/board/" + segment.prefix { $0 != "?" }
    }

    private func expectOpenRoutes(_ service: ClosedService, closesService: Bool) async throws {
        #expect(try await service.request("/assets/style.css").status == 200)
        let health = try await service.request("/healthz")
        let counts = closesService ? "" : #""channels":0,"running":0,"failed":0,"#
        #expect(health.status == 200 && health.body == "{\(counts)\"ok\":true}\n")
        let metrics = try await service.request("/metrics", token: ClosedService.apiToken).body
        for reason in ["missing", "expired", "invalid", "role"] {
            #expect(metrics.contains(try Regex("access_refusals_total.reason=\"\(reason)\". [1-9]")))
        }
        guard closesService else {
            let list = try await service.request("/api/channels")
            #expect(list.status == 200 && list.body == "{\"unlisted\":0,\"channels\":[]}\n")
            return
        }
        let other = try await service.token("other")
        for path in ["/NAME/stream.ts", "/NAME/", "/api/channels/NAME"] {
            for (token, options) in [(nil, []), (other, []), (nil, ["-X", "OPTIONS"])]
                as [(String?, [String])]
            {
                let known = try await service.request(
                    path.replacing("NAME", with: "board"), token: token, options)
                let unknown = try await service.request(
                    path.replacing("NAME", with: "none"), token: token, options)
                #expect(known.status == unknown.status && known.body == unknown.body, "\(path)")
            }
        }
    }
}
