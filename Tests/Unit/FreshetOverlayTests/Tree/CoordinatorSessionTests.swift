import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

struct CoordinatorSessionTests {
    private let connected = CoordinatorEvent.connected(routers: [])
    private let ended = CoordinatorEvent.message(
        .streamState(StreamStateMessage(epoch: 2, hasEnded: true, highestSequence: 9, keyPeriod: 0)))

    /// The reasons that a member reports, which was admitted once and waits for the next stream.
    private func reasons(after events: [CoordinatorEvent]) -> [String] {
        var configuration = TreePath.Configuration()
        (configuration.awaitsStream, configuration.node.join.resuming) = (true, MemberID(7))
        var node = TreeNode(configuration: configuration.node, random: PRNG(seed: 1), now: .zero)
        var context = StageContext(pool: PacketPool(slotCount: 4), random: PRNG(seed: 2), now: .zero)
        var session = CoordinatorSession(configuration)
        for event in events { session.receive(event, &node, context: &context) }
        #expect(session.failure == nil && session.deadline != nil)
        var found: [String] = []
        while case .notice(let text)? = context.events.popFirst() {
            found.append(String(text.split { ":;".contains($0) }[1].dropFirst()))
        }
        return found
    }

    @Test func `each new reason for a refusal is reported once`() {
        let events = ["full", "full", "token", "token"].flatMap { [connected, .refused($0)] }
        #expect(reasons(after: events) == ["full", "token"])
    }

    @Test func `only a member that learns of a run at its start awaits the first packet`() {
        let configuration = TreePath.Configuration()
        var node = TreeNode(configuration: configuration.node, random: PRNG(seed: 1), now: .zero)
        var context = StageContext(pool: PacketPool(slotCount: 4), random: PRNG(seed: 2), now: .zero)
        var session = CoordinatorSession(configuration)
        let reports: [(epoch: UInt32, highest: Int64)] = [(2, 500), (2, 900), (4, 900), (6, 0)]
        let awaited = reports.map { epoch, highest in
            var state = StreamStateMessage(
                epoch: epoch, hasEnded: false, highestSequence: highest, keyPeriod: 0)
            state.origin = StreamOrigin(first: 500, ageMilliseconds: 0)
            session.receive(.message(.streamState(state)), &node, context: &context)
            return session.awaitedSequence
        }
        #expect(awaited == [500, 500, nil, 500])
    }

    @Test func `a stream that is over hides no later refusal`() {
        let over = [connected, ended, .refused("over")]
        #expect(reasons(after: over + over).isEmpty)
        #expect(reasons(after: over + [connected, .refused("token")]) == ["token"])
        #expect(reasons(after: over + [.refused("certificate")]) == ["certificate"])
    }
}
