import FreshetCore
import Testing

@testable import FreshetNet

extension ControlTargets {
    fileprivate mutating func next() -> Target {
        let (names, wanted) = (["all": ["192.0.2.1", "192.0.2.2"], "unknown": []], endpointsToResolve)
        return next { endpoint in
            #expect(wanted.contains(endpoint))
            return (names[endpoint.host] ?? [endpoint.host]).compactMap {
                SocketAddress($0, port: endpoint.port)
            }
        }
    }
}

struct ControlTargetsTests {
    private func endpoint(_ host: String) -> ControlEndpoint { ControlEndpoint(host: host, port: 7400) }

    private func targets(_ hosts: String...) -> ControlTargets { ControlTargets(hosts.map(endpoint)) }

    @Test("An eager client tries at least twice a second for its first rounds, and then backs off")
    func eager() {
        var (targets, random) = (ControlTargets([endpoint("192.0.2.1")], isEager: true), PRNG(seed: 1))
        let waits = (0..<260).map { _ in
            _ = targets.next()
            return targets.ended(after: .zero, &random)
        }
        #expect(waits.prefix(240).allSatisfy { $0 > .zero && $0 <= .milliseconds(500) })
        #expect(waits.suffix(10).allSatisfy { $0 > .seconds(1) })
    }

    @Test("A round tries every address of every host once, and only then waits")
    func round() {
        var (targets, random) = (targets("all", "unknown", "192.0.2.2", "192.0.2.3"), PRNG(seed: 1))
        let attempts = (0..<5).map { _ in
            (host: targets.next().address?.host, waits: targets.ended(after: .zero, &random) > .zero)
        }
        #expect(attempts.map(\.host) == ["192.0.2.1", "192.0.2.2", nil, "192.0.2.3", "192.0.2.1"])
        #expect(attempts.map(\.waits) == [false, false, false, true, false])
    }

    @Test("After a long connection, its address comes last; one name with two addresses is an alternative")
    func failover() {
        var (targets, random) = (targets("all"), PRNG(seed: 1))
        #expect(targets.next().address?.host == "192.0.2.1")
        #expect(targets.hasAlternative)
        #expect(targets.ended(after: .seconds(60), &random) > .zero)
        #expect(targets.next().address?.host == "192.0.2.2")
    }

    @Test("A redirect is followed at once, a second in a row after a wait, and its host is remembered")
    func redirect() {
        var (targets, random) = (targets("192.0.2.1"), PRNG(seed: 1))
        _ = targets.next()
        #expect(!targets.hasAlternative)
        targets.redirect(to: endpoint("192.0.2.8"))
        #expect(targets.ended(after: .zero, &random) == .zero)
        #expect(targets.next().endpoint.host == "192.0.2.8")
        targets.redirect(to: endpoint("192.0.2.1"))
        #expect(targets.ended(after: .zero, &random) > .zero)
        #expect(targets.next().endpoint.host == "192.0.2.1")
        _ = targets.ended(after: .zero, &random)
        #expect(targets.next().endpoint.host == "192.0.2.8")
    }

    @Test("A join URL names several hosts, each with its own port")
    func hosts() throws {
        let url = try ControlURL(" FRESHET://a.example:7401, [2001:db8::1],192.0.2.7:9/show?token=a,b\n")
        #expect(url.description == "freshet://a.example:7401,[2001:db8::1]:7400,192.0.2.7:9/show?token=a%2Cb")
        #expect(try ControlURL(url.description) == url)
        #expect(URLParts.hasSigner("freshet://a,b/show?signer=\(String(repeating: "A", count: 43))"))
        for hosts in ["a,", ",a", "a,b:0", String(repeating: "a,", count: 16) + "a"] {
            #expect(throws: ControlError.self) { try ControlURL("freshet://\(hosts)/show") }
        }
    }
}
