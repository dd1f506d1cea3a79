import FreshetTrust
import FreshetEngine
import FreshetNet
import TestSupport
import Testing

@testable import FreshetService

@Suite struct ShowWarningsTests {
    @Test func `a certificate must be valid, and for the public URL`() async throws {
        let scratch = try Scratch()
        let pem = scratch.file("a.pem")
        let words =
            "req -x509 -newkey ed25519 -nodes -days 90 -subj /CN=a -addext subjectAltName=DNS:*.example.com,IP:::1"
        try #require(
            try await run(
                "openssl", words.split(separator: " ").map(String.init) + ["-keyout", pem, "-out", pem]
            ).status == 0)
        func warnings(_ host: String, inDays days: Int64 = 1) throws -> String {
            let service = try configuration(
                "{ tls: { certificate: '\(pem)', key: '\(pem)' }, 'public-url': 'https://\(host):8443' }")
            return ShowWarnings.ofCertificate(
                of: service, at: WallTime.now.nanoseconds / 1_000_000_000 + days * 86_400
            ).joined()
        }
        #expect(try warnings("Live.example.com") + warnings("[::1]") == "")
        #expect(try warnings("live.example.org").contains("is not for live.example.org"))
        for (days, expected) in [(Int64(-1), "not valid before"), (80, "expires on"), (91, "has expired")] {
            #expect(try warnings("[::1]", inDays: days).contains(expected))
        }
    }

    @Test func `the example's key and a gateway that cannot verify links are named`() throws {
        func warnings(_ members: String) throws -> [String] {
            let service = try configuration("{ publish: { rtmp: 1935 }, access: 'token', \(members) }")
            return ShowWarnings.of(service.channels, in: service)
        }
        let line = try Repository.text("docs/examples/event.json5").split(separator: "\n").first {
            $0.contains("\"publish-key\"")
        }
        #expect(
            try warnings("channels: { a: { source: 'publish', \(line ?? "") } }").first?.contains("example")
                == true)
        let site = "channels: { a: 'freshet://127.0.0.1:7400/a?pin=\(String(repeating: "A", count: 43))' }"
        #expect(try warnings(site).first?.contains("token-signer") == true)
        #expect(try warnings(site + ", 'token-signer': '\(TestTokens().key.signer.text)'") == [])
    }

    @Test func `a channel that records on demand is named`() throws {
        let channel = "source: 'rtp://239.77.1.1:5004', record: 'a.ts'"
        let service = try configuration(
            "{ channels: { a: { \(channel), 'on-demand': true }, b: { \(channel.replacing("a.ts", with: "b.ts")) } } }"
        )
        let warnings = ShowWarnings.of(service.channels, in: service)
        #expect(
            warnings.count == 1 && warnings[0].hasPrefix("channel a: with on-demand, it records only while"))
    }

    @Test func `a list for a setting with one value is named`() throws {
        let service = try configuration(
            """
            { channels: { a: { source: ['a.mp4', 'b.mp4'], subtitles: ['de.srt', 'en.srt'], streams: ['v', 'a'],
                ttl: [2, 2], to: 'rtp://239.77.1.1:5004', record: 'a.ts', segment: ['1m', '2m'] } } }
            """)
        #expect(
            ShowWarnings.of(service.channels, in: service)
                == ["subtitles", "segment"].map {
                    "channel a: \($0) takes one value, so only the last counts"
                })
    }

    @Test func `the groups of renditions and all ports of a tree can clash`() throws {
        let warnings = try configuration(
            """
            { channels: { a: { source: 'a.ts', tree: true, to: 'rtp://239.77.1.1:5004', renditions: '90p:90k' },
              b: { source: 'b.ts', tree: true, listen: ':7402', to: 'rtp://239.77.1.2:5004' } } }
            """
        ).warnings.joined()
        #expect(
            warnings.contains("sends to 239.77.1.2:5004, as channel a does")
                && warnings.contains("needs port 7402"))
    }
}
