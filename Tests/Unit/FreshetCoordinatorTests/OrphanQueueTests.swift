import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct OrphanQueueTests {
    @Test func `orphans are due after 250 ms, each once and in bounded batches`() {
        var queue = OrphanQueue()
        queue.add((0..<2_010).map { .init(member: MemberID(1 + $0 / 2), stripe: 0) }, now: .zero)
        #expect(queue.takeDue(now: ModelBench.at(249)) == nil)
        let due = queue.takeDue(now: ModelBench.at(250))
        #expect(due?.batch.count == 1_000 && due?.rest.count == 10 && queue.deadline == nil)
    }
}
