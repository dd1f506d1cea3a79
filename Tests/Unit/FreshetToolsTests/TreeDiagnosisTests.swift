import FreshetNet
import Testing

@testable import FreshetTools

@Suite struct TreeDiagnosisTests {
    /// What is wrong with a healthy tree after `change`.
    private func causes(_ change: (inout TreeObservations) -> Void) -> [String] {
        func port(_ number: UInt16) -> TreeObservations.Port {
            .init(
                address: SocketAddress("192.0.2.7", port: number)!, hasAnswered: true,
                sighting: SocketAddress("198.51.100.1", port: 4000))
        }
        var seen = TreeObservations(url: ControlURL(host: "192.0.2.7", name: "show"))
        seen.control = .open
        seen.source = [port(7400)]
        seen.reflectors = [port(7401), port(7402)]
        seen.passingByteCount = 1328
        change(&seen)
        return TreeDiagnosis(seen).findings.compactMap { found in
            found.cause.map { "\(found.severity) \($0)" }
        }
    }

    @Test func `a healthy tree has nothing wrong, also with its source behind a NAT`() {
        #expect(causes { _ in } == [])
        #expect(causes { ($0.isSourceMapped, $0.source[0].hasAnswered) = (true, false) } == [])
    }

    @Test func `the first step that fails is the only problem`() {
        #expect(causes { $0.control = .unknownHost } == ["problem unknownHost"])
        #expect(causes { $0.control = .noRoute } == ["problem noRoute"])
        #expect(causes { $0.control = .unreachable(nil) } == ["problem unreachable"])
        #expect(causes { $0.control = .refused("the token is wrong") } == ["problem refused"])
        #expect(causes { $0.source = [] } == ["problem noStream"])
    }

    @Test func `a silent source is a problem, and silent reflectors are a warning`() {
        #expect(causes { $0.source[0].hasAnswered = false } == ["problem udpBlocked"])
        #expect(causes { $0.reflectors[1].hasAnswered = false } == ["warning udpBlocked"])
        let unrouted = causes {
            ($0.source[0].hasAnswered, $0.source[0].sendFailure) = (false, .networkUnreachable)
        }
        #expect(unrouted == ["problem noRoute"])
    }

    @Test func `the MTU and a symmetric NAT are named`() {
        #expect(causes { $0.passingByteCount = 1172 } == ["problem mtu"])
        #expect(causes { ($0.passingByteCount, $0.packetByteCount) = (1140, 1140) } == [])
        #expect(causes { $0.hasFEC = true } == ["warning mtu"])
        #expect(causes { $0.mtu = 1280 } == ["warning mtu"])
        #expect(
            causes { $0.reflectors[1].sighting = SocketAddress("198.51.100.1", port: 4001) } == [
                "warning nat"
            ])
    }

    @Test func `damage at the source is a warning`() {
        #expect(causes { $0.isSourceDamaged = true } == ["warning damage"])
    }
}
