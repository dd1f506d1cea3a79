import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct TreeOutboxTests {
    @Test func whoStarvesWithoutACoordinatorDoesNotSaveUpItsComplaints() {
        var settings = TreeWorld.Settings()
        settings.viewers = 2
        let world = TreeWorld(settings)
        world.run(until: .seconds(3))
        world.stopCoordinator()
        world.crash(0)
        // Two complaints a second.
        world.run(until: .seconds(60))
        for host in world.hosts.dropFirst() { #expect(host.node.state.outbox.messages.count < 10) }
    }

    @Test func `moves of several stripes between the same parents are one message`() {
        var outbox = TreeOutbox()
        outbox.isConnected = true
        for (stripe, parent) in [MemberID(3), MemberID(3), MemberID(4)].enumerated() {
            outbox.reportMove(of: stripe, from: MemberID(2), to: parent, reason: .silence)
        }
        #expect(outbox.nextEvent() == nil)
        #expect(outbox.hasOutput == true)
        var stripes: [StripeSet] = []
        while case .moved(let moved) = outbox.nextMessage() { stripes.append(moved.stripes) }
        #expect(stripes == [StripeSet(first: 2), StripeSet(2)])
        #expect(outbox.hasOutput == false)
    }
}
