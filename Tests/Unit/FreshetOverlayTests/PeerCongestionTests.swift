import FreshetCore
import Testing

@testable import FreshetOverlay

struct PeerCongestionTests {
    @Test(
        "A sender cuts the budget of a receiver that requests most packets behind a queue, and of no other",
        arguments: [(1, 120, true), (1, 22, false), (3, 120, false)] as [(UInt64, Int64, Bool)])
    func verdict(every: UInt64, roundTrip: Int64, isLimited: Bool) {
        var peer = PeerCongestion()
        var now = Instant.zero
        for number in 1...500 as ClosedRange<UInt64> {
            now = now + .milliseconds(10)
            guard number % every == 0 else { continue }
            peer.noteRequest(
                roundTrip: .milliseconds(number < 10 ? 20 : roundTrip), packetCount: number, now: now)
        }
        #expect(peer.isLimited(now) == isLimited)
        #expect(!peer.isLimited(now + .seconds(21)))
    }
}
