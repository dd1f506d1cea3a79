import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SiteBackupsTests {
    @Test func `only the successor has a backup outside, and its siblings have theirs below it`() {
        let bench = SiteBench()
        bench.fill(12)
        bench.report(1...12)
        #expect((2...12).filter { bench.backups($0).contains(0) } == [2])
        let backups = (3...12).filter { bench.parent($0) == 1 }.flatMap(bench.backups)
        #expect(
            !backups.isEmpty && backups.allSatisfy { bench.coordinator.tree.forest.isAtOrAbove(2, of: $0, 0) }
        )
        let withSource = bench.sent.filter {
            if case .coldBackups(let list) = $0.message {
                list.offers.contains { $0.member == bench.id(0) }
            } else {
                false
            }
        }
        #expect(Set(withSource.map(\.connection)) == [1, 2])
    }
}
