import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct SiteEntriesTests {
    @Test(arguments: [true, false]) func `after a failover one entry remains, and a dead one's feed stops`(
        isDead: Bool
    ) {
        let bench = SiteBench()
        bench.fill(8)
        if isDead { bench.dead = [1] }
        bench.send(
            .moved(MovedMessage(stripes: StripeSet(0), from: bench.id(1), to: bench.id(0), reason: .silence)),
            from: 2)
        bench.pass(300)
        let isStopped = bench.sent.contains {
            if case .forward(let link) = $0.message {
                link.child == bench.id(1) && link.stoppedStripes.has(0)
            } else {
                false
            }
        }
        #expect(isStopped == isDead)
        bench.pass(1000)
        #expect(bench.copies == [100] && bench.parent(2) == 0)
    }

    @Test func `a site uses the group only while its entry does`() {
        let bench = SiteBench()
        bench.fill(2)
        let avoids = [FeedPath.tree, .group, .tree].map { path in
            bench.report([1]) { $1.delivery.paths.fed = path }
            return bench.sent.compactMap {
                if $0.connection == 2, case .regraft(let message) = $0.message {
                    message.avoidsGroup
                } else {
                    nil
                }
            }.last
        }
        #expect(avoids == [true, false, true] && bench.copies == [100])
    }
}
