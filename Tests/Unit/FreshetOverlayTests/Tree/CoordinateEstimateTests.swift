import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct CoordinateEstimateTests: PartSuite {
    @Test func `a member without a coordinate pings faster for 24 samples`() {
        var state = state()
        var estimate = CoordinateEstimate(isSource: false)
        _ = Subscriptions().open(offer(2), in: &state)
        for _ in 0..<24 {
            #expect(estimate.pingInterval(usual: .seconds(8)) == .seconds(1))
            guard case .ping(_, let stamp) = state.links.entries[0]?.up?.nextPing(now: state.now) else {
                break
            }
            state.now = state.now + .milliseconds(30)
            // A duplicate is no sample.
            for _ in 0..<2 { estimate.notePong(stamp, NetworkCoordinate(), on: 0, in: &state) }
        }
        #expect(estimate.pingInterval(usual: .seconds(8)) == .seconds(8))
        #expect(state.links.roundTrip(of: 0) == .milliseconds(30))
        #expect(estimate.reported == nil && CoordinateEstimate(isSource: true).reported != nil)
    }
}
