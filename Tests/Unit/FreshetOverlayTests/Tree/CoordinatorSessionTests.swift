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

    @Test func `a stream that is over hides no later refusal`() {
        let over = [connected, ended, .refused("over")]
        #expect(reasons(after: over + over).isEmpty)
        #expect(reasons(after: over + [connected, .refused("token")]) == ["token"])
        #expect(reasons(after: over + [.refused("certificate")]) == ["certificate"])
    }
}
