import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct StreamTrackingTests: PartSuite {
    @Test func `an announced end waits for the BYE, and the next stream is not followed`() {
        var state = state()
        for epoch in [Self.epoch, Self.epoch + 2] {
            let message = StreamStateMessage(epoch: epoch, hasEnded: true, highestSequence: 70, keyPeriod: 1)
            StreamTracking.note(message, in: &state)
        }
        #expect(state.position.epoch == Self.epoch)
        for time: Int64 in [1_499, 1_500] {
            state.now = at(time)
            StreamTracking.advance(in: &state)
            #expect(state.outbox.nextEvent() == (time == 1_500 ? .ended(70) : nil))
        }
    }

    @Test func `a new source does not take the numbers of the run before from its welcome`() {
        var configuration = TreeNodeConfiguration()
        configuration.join.role = .source
        configuration.join.epoch = 0xABC2
        var node = TreeNode(configuration: configuration, random: PRNG(seed: 1), now: .zero)
        node.connected(now: .zero)
        node.begin(at: 500)
        var welcome = WelcomeMessage()
        welcome.member = MemberID(1)
        welcome.epoch = 0xABC0
        welcome.highestSequence = 30_000
        node.receive(.welcome(welcome), now: .zero)
        #expect(node.epoch == 0xABC2 && node.knownSequence == 500)
    }

    private func state(_ epoch: UInt32, _ highest: Int64, isOver: Bool = false) -> ControlMessage {
        .streamState(
            StreamStateMessage(epoch: epoch, hasEnded: isOver, highestSequence: highest, keyPeriod: 1))
    }

    @Test func anotherSourcesNumbersHaveNothingToDoWithThoseBefore() {
        var node = TreeNode(configuration: TreeNodeConfiguration(), random: PRNG(seed: 1), now: .zero)
        node.connected(now: .zero)
        node.receive(state(0xABC0, 30_000), now: .zero)
        for sequence in Int64(30_000)...30_100 { #expect(node.note(sequence, from: nil, now: .zero).isNew) }
        node.receive(state(0xABC2, 0), now: .zero)
        #expect(node.epoch == 0xABC2 && node.highestSequence == nil && node.knownSequence == nil)
        node.receive(state(0xABC2, 500), now: .zero)
        #expect(node.knownSequence == 500)
        #expect(node.note(501, from: nil, now: .zero).isNew)
        // A coordinator that has just come back may not know the stream yet.
        node.receive(state(0, 0), now: .zero)
        #expect(node.epoch == 0xABC2 && node.highestSequence == 501)
    }

    @Test(arguments: [.max, .min, 1 << 50] as [Int64])
    func aNumberThatNoStreamComesToIsNotBelieved(sequence: Int64) {
        var node = TreeNode(configuration: TreeNodeConfiguration(), random: PRNG(seed: 1), now: .zero)
        node.connected(now: .zero)
        node.receive(state(0xABC0, sequence), now: .zero)
        #expect(node.knownSequence == nil)
        // Even if it came as a packet's, nothing would be counted up to it.
        for number in [5, sequence, -5, sequence] { _ = node.note(number, from: nil, now: .zero) }
        #expect(node.highestSequence == max(5, sequence))
    }
}
