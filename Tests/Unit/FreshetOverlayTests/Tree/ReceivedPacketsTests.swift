import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct ReceivedPacketsTests: PartSuite {
    @Test func `a late stripe starts where the others did, within a limit`() {
        var received = ReceivedPackets(windowPacketCount: 64)
        #expect(received.startOfLateStripe(stripeCount: 2, now: .zero) == 0)
        let areNew = [102, 100, 102].map { received.insert($0, now: .zero) }
        #expect(areNew == [true, true, false])
        #expect(received.startOfLateStripe(stripeCount: 2, now: at(1_999)) == 92)
        #expect(received.startOfLateStripe(stripeCount: 2, now: at(2_000)) == 100)
        _ = received.insert(5_024, now: at(3_000))
        #expect(received.startOfLateStripe(stripeCount: 2, now: at(3_000)) == 4_000)
    }
}
