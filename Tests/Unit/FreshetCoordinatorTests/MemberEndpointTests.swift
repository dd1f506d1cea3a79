import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberEndpointTests {
    private func behindNAT(_ local: String, ports: [UInt16]) -> MemberEndpoint {
        let outside = PeerAddress("192.0.2.1:9")!
        var (join, endpoint) = (JoinMessage(), MemberEndpoint(address: outside, reach: .open))
        join.addresses = [PeerAddress(local)!]
        endpoint.note(join, observed: outside, reflectorNonce: 1, now: .zero)
        _ = endpoint.note(reflected: ports.map { PeerAddress("192.0.2.1:\($0)")! }, isSource: false)
        return endpoint
    }

    @Test func `a cone NAT accepts children, but none from behind a symmetric NAT`() {
        let (cone, symmetric) = (
            behindNAT("10.0.0.2:5", ports: [7, 7]), behindNAT("10.0.0.3:5", ports: [8, 9])
        )
        #expect(cone.accepts(cone) && !cone.accepts(symmetric) && !symmetric.accepts(cone))
        #expect(cone.alternateAddress(for: symmetric) == PeerAddress("10.0.0.2:5"))
    }

    @Test func `an admission token names an unconfirmed port for two seconds only`() {
        let endpoint = behindNAT("10.0.0.2:5", ports: [])
        #expect(endpoint.admissionAddress(now: ModelBench.at(1_999)) == PeerAddress("192.0.2.1:5"))
        #expect(endpoint.admissionAddress(now: ModelBench.at(2_000)) == nil)
    }
}
