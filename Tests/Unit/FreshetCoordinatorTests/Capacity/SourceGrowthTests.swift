import FreshetCore
import Testing

@testable import FreshetCoordinator

struct SourceGrowthTests {
    @Test func `rounds that fail at once become smaller, until the uplink counts as full`() {
        var growth = SourceGrowth()
        var now = Instant.zero + .seconds(100)
        var sizes = [8]
        while !growth.isFull(now: now), sizes.count < 10 {
            growth.noteFailure(droppedCount: sizes[sizes.count - 1], keptCount: 1, now: now)
            now = now + .seconds(3)
            sizes.append(
                (0..<20).count { _ in
                    growth.admitTrial(childCount: 1, awaitsTrials: false, isUrgent: false, now: now)
                })
        }
        #expect(sizes == [8, 4, 2, 1, 1])
    }
}
