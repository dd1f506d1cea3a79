@testable import FreshetCoordinator
import FreshetCore
import FreshetMedia
import FreshetNet
import FreshetTrust
import FreshetWire
import Testing

@testable import FreshetGateway

@Suite struct AudienceTests {
    /// A page on `live`.
    private final class Client {
        var settings: PeerSettings
        private var session: (any WebSocketSession)?
        private(set) var closeCode: UInt16?

        init(_ routes: StreamRoutes, at host: String, _ settings: PeerSettings, mode: String? = "forward")
            throws
        {
            self.settings = settings
            var request = HTTPRequest(
                method: .get, path: "/live", client: try #require(SocketAddress(host, port: 1)))
            request.isWebSocket = true
            let answer = routes.live(request) { [unowned self] in
                Programme(title: "", hasEnded: false, peers: self.settings)
            }
            if case .webSocket(let opened) = answer.body { session = opened }
            send(#""type":"play""#)
            if let mode { send(#""type":"share","mode":"\#(mode)""#) }
        }

        func send(_ members: String) {
            Array("{\(members)}".utf8).withUnsafeBytes { session?.receive($0, isText: true) }
        }

        func read() -> [String] {
            var texts: [String] = []
            while let output = session?.next() {
                if case .close(let code, _) = output { closeCode = code }
                guard case .message(let message) = output else { break }
                texts.append(String(decoding: message.bytes, as: UTF8.self))
            }
            return texts
        }

        func close() { session = nil }
    }

    private static let offer = #""description":"m=application 9 UDP/DTLS/SCTP webrtc-datachannel""#
    private let routes = StreamRoutes(StreamBoard(ringByteCount: 1 << 18), limits: [])
    private let on = PeerSettings(isOn: true, stun: "8443", registry: SiteRegistry(firstLink: 1))

    private func states() -> [String] {
        routes.audience.report.sites.flatMap { site in site.counts.map { "\(site.name) \($0) \($1)" }.sorted()
        }
    }

    @Test(arguments: [
        ("10.1.1.2", "10.1.1.200", true), ("10.1.1.2", "10.1.2.2", false),
        ("203.0.113.7", "203.0.113.7", true),
        ("203.0.113.7", "203.0.113.8", false), ("2001:db8::1", "2001:db8::2", true),
        ("2001:db8::1", "2001:db8:0:1::1", false), ("10.1.1.2", "::ffff:10.1.1.3", true),
    ])
    func `pages meet at one address, in a private subnet, or in an IPv6 subnet`(
        one: String, two: String, meet: Bool
    ) throws {
        let clients = try [one, two].map { try Client(routes, at: $0, on) }
        let first = clients[0].read()
        #expect(first[0].hasPrefix(#"{"type":"site","gateway":null,"key":""#) && first[1].contains("status"))
        #expect(clients[1].read().contains(#"{"type":"connect","link":1,"depth":1}"#) == meet)
        #expect(!states().contains { $0.contains("203.") || $0.contains("2001:") })
    }

    @Test func `a signal reaches only the other end, and only if it is safe`() throws {
        let clients = try (1...3).map { try Client(routes, at: "10.1.1.\($0)", on) }
        let other = StreamRoutes(StreamBoard(ringByteCount: 1 << 18), limits: [])
        let stranger = try Client(other, at: "10.1.1.4", on)
        for client in clients + [stranger] + clients { _ = client.read() }
        for client in [stranger, clients[2], clients[1]] {
            client.send(#""type":"signal","link":1,\#(AudienceTests.offer)"#)
        }
        clients[1].send(#""type":"signal","link":1,"candidate":"candidate:1 1 udp 1 192.0.2.1 9 typ host""#)
        #expect(clients[0].read() == [#"{"type":"signal","link":1,\#(AudienceTests.offer)}"#])
        #expect(clients[1].read() + clients[2].read() + stranger.read() == [])
        clients[0].close()
        #expect(clients[1].read().first == #"{"type":"close","link":1}"#)
    }

    @Test func `too long a signal, or too many, close the connection`() throws {
        let clients = try (1...2).map { try Client(routes, at: "10.1.1.\($0)", on) }
        clients[0].send(#""type":"signal","link":1,"description":"\#(String(repeating: "a", count: 4097))""#)
        for _ in 0..<5000 { clients[1].send(#""type":"opened","link":1"#) }
        for client in clients { _ = client.read() }
        #expect(clients.map(\.closeCode) == [1008, 1008])
    }

    @Test func `a page that keeps joining costs its parent few links`() throws {
        let clients = try (1...2).map { try Client(routes, at: "10.1.1.\($0)", on) }
        _ = clients[0].read()
        for type in Array(repeating: ["play", "stop"], count: 200).joined() {
            clients[1].send(#""type":"\#(type)""#)
            _ = clients[1].read()
        }
        #expect((1...20).contains(clients[0].read().count { $0.contains("accept") }))
    }

    @Test(arguments: [(1, true, 1), (0, true, 0), (1, false, 0)])
    func `only the child of an open link can report a forgery`(reporter: Int, isOpen: Bool, count: Int) throws
    {
        let clients = try (1...2).map { try Client(routes, at: "10.1.1.\($0)", on) }
        for client in clients { _ = client.read() }
        for client in clients.reversed() { client.send(#""type":"signal","link":1,\#(AudienceTests.offer)"#) }
        if isOpen { clients[1].send(#""type":"opened","link":1"#) }
        clients[reporter].send(#""type":"failed","link":1,"reason":"forged""#)
        #expect(routes.audience.report.sites[0].totals.forgeries == count)
        #expect(
            routes.board.takeNotice()?.hasSuffix("from the page at 10.1.1.1") == (count == 1 ? true : nil))
    }

    @Test func `reports cannot overflow a counter`() {
        var totals = AudienceReport.Totals(peerBytes: .max / 2)
        totals.add(PeerRequest.Report(peerByteCount: 1 << 32))
        #expect(totals.peerBytes == .max / 2)
    }

    @Test func `sites count their pages, and say why they do not forward`() throws {
        var (office, vpn) = (SiteTable.Site(name: "office"), SiteTable.Site(name: "vpn"))
        office.subnets = [try #require(Subnet("10.0.0.0/8"))]
        (vpn.subnets, vpn.allowsPeers) = ([try #require(Subnet("10.9.0.0/16"))], false)
        let settings = PeerSettings(isOn: true, sites: SiteTable([vpn, office]))
        let clients = try [
            ("10.1.1.1", "forward"), ("10.2.1.1", "declined"), ("10.2.1.2", "insecure"),
            ("10.9.0.1", "forward"),
            ("10.3.1.1", nil), ("192.168.1.9", "local"),
        ].map { try Client(routes, at: $0, settings, mode: $1) }
        #expect(
            clients.map { $0.read()[0].contains(#""key":null"#) } == [
                false, false, false, true, false, false,
            ])
        #expect(
            states() == [
                "192.168.1.0/24 local 1", "office declined 1", "office gateway 1", "office insecure 1",
                "vpn disabled 1",
            ])
        clients[0].send(#""type":"report","peerBytes":700,"stalls":2,"delay":300"#)
        clients[1].send(#""type":"report","stalls":1,"delay":500"#)
        let site = routes.audience.report.sites[1]
        #expect(site.totals.peerBytes == 700 && site.totals.stalls == 3 && site.delayMilliseconds == 400)
        var writer = JSONWriter()
        writer.object { routes.audience.report.write(into: &$0, showsAddresses: false) }
        let text = writer.text
        #expect(text.contains(#""viewers":3"#) && !text.contains("10.1.1.1"))
    }

    @Test func `without peers nothing is said or signed, and new settings reach connected pages`() throws {
        let client = try Client(routes, at: "10.1.1.1", PeerSettings())
        #expect(client.read().count == 1 && routes.audience.signer.key == nil && states().isEmpty)
        client.settings = on
        client.send(#""type":"play""#)
        let (told, key) = (client.read(), try #require(routes.audience.signer.key))
        #expect(told.count == 1 && told[0].contains(Base64URL.encode(key.publicKey)))
        let chunk = MediaChunk(isKeyframe: true, microseconds: 0, video: [1, 2])
        let bytes = BrowserMessage.chunk(chunk, run: 7, number: 2, time: .zero, key: key).bytes
        #expect(bytes[1] == 5 && bytes.count == 96)
        #expect(try Sodium().verify(Array(bytes[32...]), of: Array(bytes[..<32]), by: key.publicKey))
        client.settings = PeerSettings()
        client.send(#""type":"play""#)
        #expect(client.read()[0].contains(#""key":null"#) && routes.audience.signer.key == nil)
        #expect(states() == ["10.1.1.0/24 disabled 1"])
    }
}
