import FreshetNet
import Testing

@Suite struct TrustedProxiesTests {
    private let proxies = TrustedProxies(["10.0.0.0/9", "127.0.0.1", "fd00::/8"].compactMap(Subnet.init))

    @Test(arguments: [
        ("10.0.0.1", "192.0.2.1", "192.0.2.1"), ("10.128.0.1", "192.0.2.1", "10.128.0.1"),
        ("127.0.0.2", "192.0.2.1", "127.0.0.2"), ("::ffff:127.0.0.1", "192.0.2.1", "192.0.2.1"),
        ("10.0.0.1", "127.0.0.1, 192.0.2.9,192.0.2.1, 10.0.0.2", "192.0.2.1"), ("10.0.0.1", "", "10.0.0.1"),
        ("10.0.0.1", "10.0.0.3, 10.0.0.2", "10.0.0.3"), ("10.0.0.1", "192.0.2.1, unknown", "10.0.0.1"),
        ("fd00::1", "192.0.2.1:4711", "192.0.2.1"), ("fd00::1", "2001:db8::1", "2001:db8::1"),
        ("fd00::1", "[2001:db8::1]:1", "2001:db8::1"), ("fd00::1", "[2001:db8::1]", "2001:db8::1"),
        ("fc00::1", "192.0.2.1", "fc00::1"),
    ])
    func `the client is the rightmost untrusted address`(peer: String, header: String, client: String) throws
    {
        let address = try #require(SocketAddress(peer, port: 1))
        #expect(proxies.client(of: address, forwardedFor: header).host == client)
    }

    @Test(
        arguments: [
            ("10.0.0.1", "HTTPS", true), ("10.0.0.1", "https, http", true), ("10.0.0.1", "http", false),
            ("10.0.0.1", "", nil), ("192.0.2.1", "https", nil),
        ] as [(String, String, Bool?)])
    func `only a trusted proxy says the protocol`(peer: String, header: String, isSecure: Bool?) throws {
        let address = try #require(SocketAddress(peer, port: 1))
        #expect(proxies.isSecure(from: address, forwardedProto: header) == isSecure)
    }

    @Test(arguments: ["", "proxy", "10.0.0.0/", "10.0.0.0/33", "::/129", "10.0.0.0/8/8", "10.0.0.1:80"])
    func `what is no subnet is refused`(text: String) { #expect(Subnet(text) == nil) }
}
