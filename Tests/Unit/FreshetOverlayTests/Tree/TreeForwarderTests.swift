import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct TreeForwarderTests: PartSuite {
    private func message(stripes: StripeSet, isPaced: Bool = false) -> ForwardMessage {
        var message = ForwardMessage(
            child: MemberID(5), address: Self.address(5), inside: nil, stripes: stripes, backupStripes: [],
            isGone: stripes.isEmpty)
        message.isPaced = isPaced
        return message
    }

    @Test func `a child stays paced after its removal, until it is announced otherwise`() {
        var forwarder = TreeForwarder()
        forwarder.note(message(stripes: StripeSet(0), isPaced: true))
        forwarder.note(message(stripes: []))
        #expect(forwarder.isPaced(MemberID(5)))
        forwarder.note(message(stripes: StripeSet(0)))
        #expect(!forwarder.isPaced(MemberID(5)))
    }
}
