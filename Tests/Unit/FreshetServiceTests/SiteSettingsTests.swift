import FreshetEngine
import FreshetGateway
import FreshetNet
import FreshetWeb
import Testing

@testable import FreshetService

@Suite struct SiteSettingsTests {
    @Test(arguments: [
        ("sites: { a: {} }", "site a needs subnets"),
        ("sites: { a: { subnets: '10.1/16' } }", "not '10.1/16'"),
        ("sites: { a: { subnet: '10.1.0.0/16' } }", "did you mean subnets?"),
        ("sites: ['a']", "must be an object"),
        ("sites: { a: { subnets: '10.1.0.0/16', uplink: 'fast' } }", "a bit rate"),
        ("sites: { a: { subnets: '10.1.0.0/16', uplink: 20 } }", "100k or more"),
        ("sites: { other: { subnets: '10.1.0.0/16' } }", "is not 'other'"),
        (
            "sites: { a: { subnets: '10.1.0.0/16' }, b: { subnets: '10.1.2.3/16' } }",
            "sites a and b both have"
        ),
        ("sites: { a: { subnets: '10.1.0.0/16', gateway: 'berlin' } }", "must be the URL of a service"),
        ("sites: { a: { subnets: '10.1.0.0/16', gateway: 'https://a;b/' } }", "must be the URL of a service"),
        (
            "sites: { a: { subnets: '10.1.0.0/16', gateway: 'https://a/?token=b' } }",
            "must be the URL of a service"
        ),
        (
            "'public-url': 'https://a', sites: { a: { subnets: '::/0', gateway: 'http://b' } }",
            "must be an https://"
        ),
        ("stun: 'turn:a.example'", "port"), ("stun: 'https://a.example/'", "stun must be a server"),
        (
            "channels: { a: { source: 'a.ts', record: 'b.ts', http: false, peers: true } }",
            "peers needs an HTTP output"
        ),
    ])
    func `a mistake is refused`(members: String, expected: String) {
        let error = #expect(throws: PipelineError.self) { try configuration("{ \(members) }") }
        #expect(error?.message.contains(expected) == true, "\(error?.message ?? "")")
    }

    @Test(arguments: ["a.example:3478", "stun:a.example:3478", "STUN://a.example:3478"])
    func `a STUN server is written in any of its usual forms`(text: String) throws {
        #expect(try configuration("{ stun: '\(text)' }").sites.stun == "stun:a.example:3478")
    }

    @Test(arguments: [
        ("https://b.example/tv", "https://b.example wss://b.example"),
        ("http://[fd00::1]:81", "http://*:81 ws://*:81"),
    ])
    func `a page may connect to the gateway of its site`(url: String, sources: String) throws {
        let table = try configuration("{ sites: { b: { subnets: '10.1.0.0/16', gateway: '\(url)' } } }").sites
            .table
        let gateway = table.site(of: try #require(SocketAddress("10.1.2.3", port: 1))).gateway
        let policy = HTTPAnswer.file(.viewer(root: ""), alsoConnectingTo: gateway).headers[
            "content-security-policy"]
        #expect(gateway == url + "/" && policy?.hasSuffix("; connect-src 'self' \(sources)") == true)
    }

    @Test(arguments: [
        ("listen: '*:8080'", 1), ("listen: 8080", 0), ("listen: '*:8080', 'public-url': 'https://a'", 1),
        ("listen: '*:8080', 'trusted-proxies': '10.0.0.1'", 0),
    ])
    func `peers over plain HTTP get a warning`(members: String, count: Int) throws {
        let file = "{ \(members), channels: { a: { source: 'rtp://239.77.1.1:5004', peers: true } } }"
        #expect(try configuration(file).warnings.count { $0.contains("peers needs HTTPS") } == count)
    }

    @Test func `peers restarts no channel, and stays a parameter of a pipeline file that has it`() throws {
        let channels = try configuration("{ channels: { a: { source: 'a.ts', peers: true } } }").channels
        #expect(channels[0].runsLike(try configuration("{ channels: { a: 'a.ts' } }").channels[0]))
        let own = try ServiceConfiguration(path: "service") { path in
            path == "service"
                ? "{ channels: { a: { pipeline: 'own.json5', peers: 'rtp://239.77.1.1:5004' } } }"
                : "{ parameters: { peers: {} }, stages: ['multicast-receive url=$peers ! depacketize ! channel-serve'] }"
        }
        #expect(channels[0].plan.hasPeers && !own.channels[0].plan.hasPeers)
    }
}
