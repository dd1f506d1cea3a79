import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct StripeAncestryTests: PartSuite {
    @Test func `an older PATH is ignored, unless it is a new parent's`() {
        var ancestry = StripeAncestry()
        #expect(ancestry.update(path([7, 2], epoch: 5)) == true)
        #expect(ancestry.update(path([8, 2], epoch: 4)) == false)
        ancestry.ofCandidate = path([9, 3], epoch: 1)
        #expect(ancestry.contains(MemberID(7)) && ancestry.contains(MemberID(9)))
        #expect(ancestry.adoptCandidate() == true)
        #expect(ancestry.message(stripe: 0, member: MemberID(1)) == path([9, 3, 1], epoch: 2))
    }
}
