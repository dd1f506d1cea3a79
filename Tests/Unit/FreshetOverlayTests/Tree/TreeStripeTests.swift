import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct TreeStripeTests: PartSuite {
    @Test func `a backup that becomes the parent ends the starvation, and is no backup any more`() {
        var stripe = TreeStripe()
        stripe.backups.assign([3, 4])
        stripe.beginStarvation(now: at(10))
        stripe.setCandidate(3, until: at(200))
        stripe.promoteCandidate(now: at(50))
        #expect(stripe.parent == 3 && stripe.backups.warm == [4])
        #expect(!stripe.isStarving && stripe.candidateDeadline == nil)
    }

    @Test func `the fields that packets use are prefetched`() throws {
        let offset = try #require(MemoryLayout<TreeStripe>.offset(of: \.moveReason))
        #expect(offset < TreeStripe.packetPathByteCount)
    }
}
