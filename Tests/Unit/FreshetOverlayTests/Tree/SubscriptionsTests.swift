import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct SubscriptionsTests: PartSuite {
    @Test(arguments: [false, true])
    func `a LEAVE is repeated unless the stripe is requested again`(isRequested: Bool) {
        var state = state()
        var subscriptions = Subscriptions()
        #expect(subscriptions.open(offer(2), in: &state) == 0)
        subscriptions.leave(StripeSet(0), on: 0, keepsSlot: true, in: &state)
        if isRequested { subscriptions.request(0, from: 0, in: &state) }
        while let due = subscriptions.deadline { subscriptions.repeatLeaves(now: due, in: &state) }
        let count = sent(&state).count { if case .leave = $0 { true } else { false } }
        #expect(count == (isRequested ? 1 : 3))
    }

    private func starts(_ state: inout TreeNodeState) -> [Int64?] {
        sent(&state).flatMap { message -> [Int64?] in
            guard case .subscribe(let request) = message else { return [] }
            return [request.fromKeyframe ? nil : request.fromSequence]
        }
    }

    @Test func `a repeated request starts after the packets that have come meanwhile`() {
        var state = state()
        var subscriptions = Subscriptions()
        _ = subscriptions.open(offer(2), in: &state)
        subscriptions.request(0, from: 0, fromKeyframe: true, in: &state)
        _ = state.received.insert(1_500, now: .zero)
        state.stripes[0].noteNewPacket(1_500, now: .zero)
        subscriptions.sendRequest(on: 0, in: &state)
        #expect(starts(&state) == [nil, 1_501])
    }

    @Test(arguments: [true, false])
    func `a member that comes back from a cache requests only what it lacks of that run`(isSameRun: Bool) {
        var state = state()
        state.configuration.join.epoch = isSameRun ? Self.epoch : Self.epoch + 2
        state.configuration.firstMissing = 1_200
        var subscriptions = Subscriptions()
        _ = subscriptions.open(offer(2), in: &state)
        subscriptions.request(0, from: 0, fromKeyframe: true, in: &state)
        #expect(starts(&state) == [isSameRun ? 1_200 : nil])
    }
}
