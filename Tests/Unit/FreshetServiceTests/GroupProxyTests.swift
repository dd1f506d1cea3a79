import Testing

@testable import FreshetService

@Suite struct GroupProxyTests {
    @Test(
        arguments: [
            ("239.1.2.3:5004", true), ("@239.1.127.255~1234", true), ("192.0.2.1@239.1.0.1+5004", true),
            ("239.1.128.0:5004", false), ("239.2.2.2:5004", true), ("239.2.2.2:5006", false),
            ("[ff15::7]:5004", true),
            ("[ff15::1:7]:5004", false), ("127.0.0.1:5004", nil), ("239.1.2.3", nil), ("239.1.2.3:0", nil),
            ("x@239.1.2.3:5004", nil),
        ] as [(String, Bool?)])
    func `only listed groups are allowed`(text: String, isAllowed: Bool?) throws {
        let file = "{ udpxy: { groups: ['239.1.0.0/17', '239.2.2.2:5004', 'ff15::/112'] } }"
        let proxy = try #require(try configuration(file).udpxy)
        let group = GroupProxy.Group(scheme: "udp", rawPath: "/udp/" + text)
        #expect(group.map(proxy.allows) == isAllowed)
        if let group { #expect(try proxy.channel(of: group).linger != nil) }
    }

    @Test(arguments: [
        "239.1.2.3:5004", "239.1.2.3%5004", "239.1.2.3~5004", "239.1.2.3+5004", "239.1.2.3-5004",
        "239.1.2.3^5004",
        "239.1.2.3%3A5004", "239.1.2.3%5e5004", "239.1.2.3%255004", "@239.1.2.3:5004", "%40239.1.2.3:5004",
        "239.1.2.3:5004/", "239.1.2.3:5004/news.ts", "239.1.2.3:5004.ts", "239.1.2.3:5004$HD",
        "239.1.2.3:5004%24HD",
        "239.1.2.3:5004$CCTV-1", "239.1.2.3%5004$a@b:1", "239.1.2.3:5004$高清", "239.1.2.3:5004&source=x",
        "239.001.002.003:05004", "239.1.2.3:5004$" + String(repeating: "x-1", count: 1000),
    ])
    func `udpxy's spellings name one group`(text: String) {
        #expect(GroupProxy.Group(scheme: "udp", rawPath: "/udp/" + text)?.channelName == "udp-239.1.2.3-5004")
    }

    @Test(arguments: [
        ("192.0.2.1@232.1.1.1%4000$HD", "rtp-192.0.2.1-232.1.1.1-4000"),
        ("192.0.2.1%40232.1.1.1%3A4000", "rtp-192.0.2.1-232.1.1.1-4000"),
        ("239.1.2.3%2550", "rtp-239.1.2.3-2550"),
        ("ff15::1:7:5004", "rtp-ff15__1_7-5004"), ("%5Bff15::7%5D:5004/", "rtp-ff15__7-5004"),
    ])
    func `sources, IPv6 and ports that look like escapes are told apart`(text: String, name: String) {
        #expect(GroupProxy.Group(scheme: "rtp", rawPath: "/rtp/" + text)?.channelName == name)
    }
}
