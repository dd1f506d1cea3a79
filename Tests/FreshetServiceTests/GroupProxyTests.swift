import Testing

@testable import FreshetService

@Suite struct GroupProxyTests {
    @Test(
        arguments: [
            ("239.1.2.3:5004", true), ("@239.1.127.255~1234", true), ("192.0.2.1@239.1.0.1+5004", true),
            ("239.1.128.0:5004", false), ("239.2.2.2:5004", true), ("239.2.2.2:5006", false),
            ("[ff15::7]:5004", true),
            ("[ff15::1:7]:5004", false), ("127.0.0.1:5004", nil), ("239.1.2.3", nil), ("239.1.2.3:0", nil),
            ("239.1.2.3:5004?source=x", nil), ("x@239.1.2.3:5004", nil),
        ] as [(String, Bool?)])
    func `only listed groups are allowed`(text: String, isAllowed: Bool?) throws {
        let file = "{ udpxy: { groups: ['239.1.0.0/17', '239.2.2.2:5004', 'ff15::/112'] } }"
        let proxy = try #require(try configuration(file).udpxy)
        let group = GroupProxy.Group(scheme: "udp", text[...])
        #expect(group.map(proxy.allows) == isAllowed)
        if let group { #expect(try proxy.channel(of: group).linger != nil) }
    }
}
