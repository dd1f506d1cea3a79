import FreshetCore
import FreshetEngine
import FreshetGateway
import Testing

@testable import FreshetService

/// The configuration of a service file whose text is `text`.
func configuration(_ text: String) throws(PipelineError) -> ServiceConfiguration {
    try ServiceConfiguration(path: "s.json5") { _ in text }
}

@Suite struct ServiceConfigurationTests {
    @Test func `a file needs no more than a source, and listens on the loopback`() throws {
        let read = try configuration("\u{FEFF}{ channels: { news: 'rtp://239.77.1.1:5004' } }\r\n")
        #expect(read.listen == ListenAddress(loopbackPort: 8080))
        #expect(read.channels.map(\.name) == ["news"])
        #expect(read.channels[0].restart == .always)
    }

    @Test(arguments: [
        ("{ chanels: {} }", "1:3: a service file has no setting 'chanels'; did you mean channels?"),
        ("{ listen: 'nowhere:80' }", "1:11: 'http://nowhere:80': 'nowhere' is not a numeric IP address"),
        ("{ channels: { a: 'x.ts',\n a: 'y.ts' } }", "2:2: 'a' stands here a second time"),
        ("{ channels: { api: 'x.ts' } }", "1:15: 'api' is a path of the service"),
        ("{ channels: { 'a/b': 'x.ts' } }", "1:15: a channel's name has 1 to 64"),
        ("{ channels: { a: {} } }", "1:15: channel a needs a source"),
        (
            "{ channels: { a: { source: 'rtp://127.0.0.1:9000',\n latncy: 9 } } }",
            "2:2: channel a has no setting 'latncy'; did you mean latency?"
        ),
        (
            "{ channels: { a: { source: 'rtp://127.0.0.1:9000',\n latency: 'soon' } } }",
            "2:11: channel a: latency must be a time"
        ),
        (
            "{ channels: { a: {\n source: 'rtp://127.0.0.1:99999' } } }",
            "2:10: channel a: 'rtp://127.0.0.1:99999': the port"
        ),
        ("{ channels: { a: { source: 'rtp://127.0.0.1:9000',\n loop: true } } }", "2:8: loop has no effect"),
        (
            "{ channels: { a: { source: 'rtp://127.0.0.1:9000',\n children: 2 } } }",
            "2:12: channel a: children needs"
        ),
        ("{ channels: { a: { source: 'x.ts',\n segment: 5 } } }", "2:11: segment needs record"),
        (
            "{ channels: { a: { source: 'x.ts', record: 'r.ts',\n keep: '1d' } } }",
            "2:8: channel a: keep needs"
        ),
        (
            "{ channels: { a: { source: 'x.ts', record: 'r.ts' },\n b: { source: 'y.ts', record: 'r.ts' } } }",
            "2:5: channels a and b both write r.ts"
        ),
        ("{ channels: { a: { pipeline: 'demux input=x.ts ! pase' } } }", "1:50: there is no stage 'pase'"),
        ("{ udpxy: { groups: '192.0.2.0/24' } }", "1:20: groups has multicast addresses"),
        ("{ listen: 'https://*:443' }", "1:11: listen is an https:// URL, which needs tls"),
        ("{ tls: { key: 'k.pem' } }", "1:8: tls needs both certificate and key"),
        (
            "{ tls: { certificate: 'none.pem', key: 'k.pem' } }",
            "1:8: cannot read the TLS certificate none.pem"
        ),
        ("{ 'trusted-proxies': ['10.0.0.0/33'] }", "1:23: trusted-proxies has addresses or subnets"),
        ("{ api: { token: '' } }", "1:17: token is empty"),
    ])
    func `a mistake is named with its line and column`(text: String, expected: String) {
        let error = #expect(throws: PipelineError.self) { try configuration(text) }
        #expect(error?.description.hasPrefix("s.json5:" + expected) == true, "\(error?.description ?? "")")
    }

    @Test(arguments: [
        "source: 'freshet://127.0.0.1/a', serve: ':7410'",
        "source: 'freshet://127.0.0.1/a', serve: ':7410', to: 'rtp://127.0.0.1:9002'",
        "source: 'freshet://127.0.0.1/a', heal: true, record: { output: 'r-%05d.ts', segment: 5, keep: '7d' }",
        "source: 'freshet://127.0.0.1/a', from: '-5m'",
        "source: 'rtp://127.0.0.1:9000', to: 'rtp://127.0.0.1:9002'",
        "source: 'rtp://127.0.0.1:9000', tree: true, serve: ':7410'",
        "source: 'x.ts', tree: true, serve: ':7410', linger: '1h', record: 'r.ts'",
    ])
    func `a channel's cache and its limit go to one stage`(settings: String) throws {
        let read = try configuration("{ channels: { a: { cache: 'c', keep: '2h', \(settings) } } }")
        let caches = read.channels[0].plan.allStages.map(\.arguments).filter {
            $0.descriptor.parameter("cache") != nil && $0.isGiven("cache")
        }
        #expect(caches.map { $0.duration("keep") } == [.seconds(7200)])
    }

    @Test func `a reload can move the server, and cannot change the threads`() throws {
        let running = try configuration("{ listen: 8080 }")
        try configuration("{ listen: '*:8081', publish: { rtmp: 1935 } }").checkReload(of: running)
        let error = #expect(throws: PipelineError.self) {
            try configuration("{ listen: 8080, threads: 3 }").checkReload(of: running)
        }
        #expect(error?.message == "threads cannot change in a reload; restart the service")
    }
}
