import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct DownstreamTests: PartSuite {
    @Test func `a parked child keeps its slot until it times out`() {
        var state = state()
        var downstream = downstreamWithChild(in: &state)
        state.now = at(1_000)
        _ = downstream.receive(.park(token: 5, stripes: StripeSet(0)), on: 0, coordinate: .init(), in: &state)
        #expect(state.links[0]?.down?.fed == StripeSet())
        for (time, isFree) in [(Int64(7_999), false), (8_000, true)] {
            state.now = at(time)
            downstream.maintain(0, in: &state)
            #expect(downstream.subscribe(request(6), from: Self.address(6), in: &state) == isFree)
        }
    }

    @Test func `a repeated request does not restart a stripe that the coordinator has stopped`() {
        var state = state()
        var downstream = downstreamWithChild(in: &state)
        var message = ForwardMessage(
            child: MemberID(5), address: Self.address(5), inside: nil, stripes: [], backupStripes: [],
            isGone: false)
        message.stoppedStripes = StripeSet(0)
        downstream.note(message, for: 0, in: &state)
        for (time, isFed) in [(Int64(100), false), (2_100, true)] {
            state.now = at(time)
            _ = downstream.subscribe(request(5), from: Self.address(5), in: &state)
            #expect(state.links[0]?.down?.fed.has(0) == isFed)
        }
    }

    @Test func `a slow child loses its FEC stripe first, and is reported next`() {
        var state = state(hasFEC: true)
        var downstream = downstreamWithChild(in: &state)
        downstream.slots.take(StripeSet(1), for: 0, in: &state)
        for second: Int64 in 0...2 {
            state.now = at(1_000 * second)
            state.links.entries[0]?.down?.budget.noteDropped(10)
            #expect(downstream.noteSent(100, to: 0, in: &state) == (second == 2 ? MemberID(5) : nil))
            #expect(state.stripes[1].children.isEmpty == (second > 0))
        }
    }

    @Test(arguments: [true, false])
    func `a child that keeps up again regains its FEC stripe, unless it has left that`(keepsSlot: Bool) {
        var state = state(hasFEC: true)
        var downstream = downstreamWithChild(in: &state)
        downstream.slots.take(StripeSet(1), for: 0, in: &state)
        for second: Int64 in 0...12 {
            state.now = at(1_000 * second)
            if second == 1 { state.links.entries[0]?.down?.budget.noteDropped(50) }
            // A new admission token makes the child subscribe again.
            if second == 3 {
                #expect(downstream.subscribe(request(5), from: Self.address(5), in: &state) == true)
            }
            if second == 2, !keepsSlot { downstream.slots.release(StripeSet(1), of: 0, in: &state) }
            #expect(downstream.noteSent(100, to: 0, in: &state) == nil)
            #expect(state.stripes[1].children == (second == 0 || second >= 6 && keepsSlot ? [0] : []))
        }
    }

    @Test func `a member that has left accepts no child`() {
        var state = state()
        var downstream = downstreamWithChild(in: &state)
        downstream.close(0, in: &state)
        state.membership.beginLeaving(until: state.now)
        let hasLeft = state.membership.finishLeaving(hasChildren: false, now: state.now)
        let isAccepted = downstream.subscribe(request(6), from: Self.address(6), in: &state)
        #expect(hasLeft && !isAccepted)
    }
}
