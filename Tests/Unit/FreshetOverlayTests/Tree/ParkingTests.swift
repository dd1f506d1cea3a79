import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct ParkingTests: PartSuite {
    @Test func `parking sends one PARK, and activation two ACTIVATEs`() {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        _ = sent(&node)
        for time: Int64 in [20, 30] { node.setParked(StripeSet(0), now: at(time)) }
        #expect(sent(&node).map(\.message) == [.park(token: tokens[2] ?? 0, stripes: StripeSet(0))])
        node.setParked([], now: at(40))
        let starts = sent(&node).map {
            if case .activate(_, let request) = $0.message { request.fromSequence } else { Int64(0) }
        }
        #expect(starts == [1_002, 1_002])
    }

    @Test(arguments: [true, false])
    func `a parked child asks for its slot again if its parent no longer holds it`(isHeld: Bool) {
        var tokens: [UInt32: UInt32] = [:]
        var node = fedNode(&tokens)
        node.setParked(StripeSet(0), now: at(20))
        _ = sent(&node)
        let token = tokens[2] ?? 0
        for step in 1...6 {
            let now = at(400 * Int64(step))
            hear(.pong(token: token, stamp: 0, NetworkCoordinate()), from: 2, &node, at: now)
            if isHeld { hear(.path(token: token, path([8, 2], epoch: 1)), from: 2, &node, at: now) }
        }
        let nackCount = sent(&node).contains { if case .activate = $0.message { $0.to == 2 } else { false } }
        #expect(nackCount != isHeld)
        // The parent has no slot left, and multicast still delivers.
        for step in 7...14 {
            let now = at(400 * Int64(step))
            node.setParked(StripeSet(0), now: now)
            hear(.pong(token: token, stamp: 0, NetworkCoordinate()), from: 2, &node, at: now)
            if isHeld { hear(.path(token: token, path([8, 2], epoch: 1)), from: 2, &node, at: now) }
            pass(&node, until: now)
        }
        #expect((node.tally.silenceCount == 0) == isHeld)
    }
}
