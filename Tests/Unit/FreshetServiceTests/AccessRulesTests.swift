import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import FreshetTrust
import FreshetWire
import TestSupport
import Testing

@testable import FreshetService

/// A service's key, and tokens made with it.
struct TestTokens {
    let scratch: Scratch
    let key: ScopedTokenKey

    init() throws {
        scratch = try Scratch()
        key = try ScopedTokenKey(stateDirectory: scratch.path)
    }

    func make(_ stream: String, _ role: TokenRole = .viewer, expiry: Int64 = .max, since: Int64? = nil) throws
        -> String
    {
        var options = CoordinatorOptions()
        options.stateDirectory = scratch.path
        return try options.makeToken(stream: stream, role: role, expiry: expiry, since: since, try Sodium())
            .text
    }
}

@Suite struct AccessRulesTests {
    private let tokens: TestTokens

    init() throws { tokens = try TestTokens() }

    private func rules(_ members: String) throws -> AccessRules {
        let read = try configuration("{ api: { token: 'the-api-token' }, \(members) }")
        return AccessRules(read, channels: read.channels, key: tokens.key)
    }

    private func refusal(
        _ rules: AccessRules, _ tokens: [String], _ resource: AccessResource, at now: Int64 = 0
    )
        -> AccessRefusal?
    {
        do {
            _ = try rules.admit(tokens, to: resource, at: now)
            return nil
        } catch { return error }
    }

    @Test func `a token opens one channel for its role until it expires`() throws {
        let rules = try rules("channels: { a: { source: 'a.ts', access: 'token' }, b: 'b.ts' }")
        let viewer = try tokens.make("a", expiry: 100)
        #expect(try rules.admit([viewer], to: .outputs("a"), at: 99) == 100)
        #expect(try rules.admit(["a proxy's", viewer], to: .outputs("a"), at: 99) == 100)
        #expect(refusal(rules, [viewer], .outputs("a"), at: 100) == .expired)
        #expect(refusal(rules, [viewer], .details("a")) == .role)
        #expect(refusal(rules, [], .outputs("a")) == .missing)
        let later = viewer.replacing(".100.", with: ".900.")
        let foreign = try TestTokens().make("a")
        for wrong in [
            try tokens.make("b"), later, foreign, String(viewer.dropLast()), "the-api-toke", "v1...",
        ] {
            #expect(refusal(rules, [wrong], .outputs("a")) == .invalid)
        }
        #expect(refusal(rules, [try tokens.make("a", .relay)], .outputs("a")) == nil)
        #expect(refusal(rules, [try tokens.make("a", .source)], .outputs("a")) == .role)
        #expect(refusal(rules, [try tokens.make("a", .inspect)], .outputs("a")) == .role)
        #expect(refusal(rules, [try tokens.make("a", .inspect)], .details("a")) == nil)
        #expect(refusal(rules, ["the-api-token"], .outputs("a")) == nil)
        for resource in [AccessResource.outputs("b"), .details("b"), .outputs("none"), .service] {
            #expect(refusal(rules, ["wrong"], resource) == nil)
        }
    }

    @Test func `a closed service closes all but the outputs that its file opens`() throws {
        let rules = try rules(
            "access: 'token', channels: { a: 'a.ts', b: { source: 'b.ts', access: 'open' } }")
        for resource in [AccessResource.outputs("a"), .outputs("none"), .details("b"), .service] {
            #expect(refusal(rules, [], resource) == .missing)
            #expect(refusal(rules, ["the-api-token"], resource) == nil)
        }
        #expect(refusal(rules, [try tokens.make("a", .inspect)], .service) == .invalid)
        #expect(refusal(rules, [], .outputs("b")) == nil)
    }

    @Test(
        arguments: [
            ("239.77.1.1", 5004, true), ("239.77.1.1", 5005, true), ("239.77.1.1", 5008, true),
            ("239.77.1.1", 5010, false), ("239.77.1.1", 1, false), ("239.77.1.2", 6000, true),
            ("239.77.1.3", 1234, true), ("239.77.1.4", 5004, false), ("ff15::7", 5004, true),
        ] as [(String, UInt16, Bool)])
    func `the groups of closed channels are closed, with their repair ports`(
        host: String, port: UInt16, isClosed: Bool
    ) throws {
        let rules = try rules(
            """
            channels: {
              a: { source: 'rtp://239.77.1.1:5004?interface=lo', to: 'udp://239.77.1.2:6000', access: 'token' },
              b: { source: 'udp://@239.77.1.3', access: 'token' }, c: 'rtp://239.77.1.4:5004',
              d: { pipeline: 'udp-receive url=rtp://[ff15::7]:5004 ! depacketize ! channel-serve', access: 'token' } }
            """)
        let group = AccessResource.group(try #require(SocketAddress(host, port: port)), channel: "udp")
        #expect(refusal(rules, [try tokens.make("a")], group) == (isClosed ? .invalid : nil))
    }

    @Test func `the gateway of a site admits the viewers of the first service by its public key`() throws {
        let first = try rules("access: 'token'")
        let read = try configuration("{ access: 'token', 'token-signer': '\(tokens.key.signer.text)' }")
        let site = AccessRules(read, channels: [], key: try TestTokens().key)
        let signed = try #require(first.siteTokens(for: [try tokens.make("a", expiry: 100)], of: "a", at: 0))
            .live
        #expect(try site.admit([signed], to: .outputs("a"), at: 99) == 100)
        #expect(refusal(site, [signed], .outputs("a"), at: 100) == .expired)
        #expect(
            refusal(site, [signed], .outputs("b")) == .invalid
                && refusal(site, [signed], .details("a")) == .role)
        #expect(refusal(site, [signed.replacing(".100.", with: ".900.")], .outputs("a")) == .invalid)
        #expect(refusal(first, [signed], .outputs("a")) == .invalid)
        #expect(
            first.siteTokens(for: [try tokens.make("b"), try tokens.make("a", .inspect)], of: "a", at: 0)
                == nil)
    }

    @Test func `a token opens the recording from its earliest time until it expires`() throws {
        let rules = try rules("channels: { a: { source: 'a.ts', access: 'token' }, b: 'b.ts' }")
        func view(_ token: String, _ name: String, at now: Int64 = 0) -> RewindView {
            rules.rewindView(for: [token], of: name, at: now).view
        }
        let closed = try tokens.make("a", expiry: 100, since: 7)
        #expect(view(closed, "a") == RewindView(openSince: 7000, closedSince: 7000))
        for token in [
            try tokens.make("a"), try tokens.make("a", .inspect, since: 0),
            closed.replacing(".7.", with: ".0."),
        ] {
            #expect(view(token, "a").isEmpty)
        }
        let open = try tokens.make("b", expiry: 100, since: 7)
        #expect(view(open, "b") == RewindView(openSince: 0, closedSince: 7000))
        #expect(view(open, "b", at: 100) == RewindView(openSince: 0, closedSince: nil))
        #expect(view(closed, "b") == RewindView(openSince: 0, closedSince: nil))
        #expect(view("the-api-token", "a") == .everything)
    }

    @Test func `the gateway of a site lets a viewer go as far back as the first service does`() throws {
        let read = try configuration("{ access: 'token', 'token-signer': '\(tokens.key.signer.text)' }")
        let site = AccessRules(read, channels: [], key: try TestTokens().key)
        let own = try tokens.make("a", expiry: 100, since: 7)
        let signed = try #require(try rules("access: 'token'").siteTokens(for: [own], of: "a", at: 0))
        let rewind = try #require(signed.rewind)
        #expect(
            site.rewindView(for: [rewind], of: "a", at: 0).view
                == RewindView(openSince: 7000, closedSince: 7000))
        for token in [
            signed.live, rewind.replacing(".7.", with: ".0."), rewind.replacing("s2.", with: "s1."),
        ] {
            #expect(site.rewindView(for: [token], of: "a", at: 0).view.isEmpty)
        }
    }

    @Test func `the groups of a closed channel's renditions are closed too`() throws {
        let rules = try rules(
            "channels: { a: { source: 'a.ts', access: 'token', tree: true, to: 'rtp://239.77.1.1:5004', "
                + "island: 'rtp://239.77.2.1:5004', renditions: ['90p:90k', '48p:20k@239.77.9.9'] } }")
        let open = try ["1.2", "1.3", "2.2", "2.3", "9.9"].filter { end in
            refusal(rules, [], .group(try #require(SocketAddress("239.77.\(end)", port: 5004)), channel: "x"))
                == nil
        }
        #expect(open == ["1.3"])
    }
}
