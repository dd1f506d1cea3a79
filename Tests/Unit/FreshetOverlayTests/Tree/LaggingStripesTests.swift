import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct LaggingStripesTests: PartSuite {
    @Test(arguments: [(500, false), (1_000, true)] as [(Int64, Bool)])
    func `a stripe that lags by more than the limit is requested from the newest packet`(
        milliseconds: Int64, isSkipped: Bool
    ) throws {
        var state = state(stripeCount: 2)
        state.configuration.lagLimit = .seconds(1)
        var upstream = Upstream()
        let link = try #require(upstream.subscriptions.open(offer(2), in: &state))
        for (stripe, sequence) in [(0, 1_000), (1, 1_401)] as [(Int, Int64)] {
            state.stripes[stripe].setCandidate(link, until: at(100))
            state.stripes[stripe].promoteCandidate(now: .zero)
            _ = state.received.insert(sequence, now: .zero)
            state.stripes[stripe].noteNewPacket(sequence, now: .zero)
        }
        var laggingStripes = LaggingStripes()
        for time in [0, milliseconds] {
            state.now = at(time)
            laggingStripes.check(&upstream.subscriptions, in: &state)
        }
        let requests: [String] = sent(&state).map {
            switch $0 {
            case .park(_, let stripes): "park \(stripes.rawValue)"
            case .subscribe(let request): "request \(request.stripes.rawValue) from \(request.fromSequence)"
            default: "other"
            }
        }
        #expect(requests == (isSkipped ? ["park 1", "request 1 from 1402"] : []))
    }
}
