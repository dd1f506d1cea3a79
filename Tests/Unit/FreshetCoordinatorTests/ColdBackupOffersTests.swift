import FreshetCore
import FreshetCoordinator
import FreshetWire
import Testing

/// Whom a coordinator names for the time when it is away, and how often.
@Suite struct ColdBackupOffersTests {
    /// The cold backups that a report of `viewer` is answered with.
    private func offers(_ bench: CoordinatorBench, to viewer: UInt32) -> [ParentOffer]? {
        bench.report(viewer)
        for case .coldBackups(let message) in bench.take(viewer) { return message.offers }
        return nil
    }

    @Test func `they have space, are outside the member's branch and behind no NAT, and the source is last`()
        throws
    {
        let bench = CoordinatorBench()
        let source = bench.join(.source)
        let viewers = (0..<60).map { _ in bench.join() }
        for _ in 0..<20 { _ = bench.join { $0.reach = .mapped } }
        let named = try #require(offers(bench, to: viewers[0])).map(\.member)
        #expect(Set(named).count == 8)
        #expect(named.last == bench.member(source))
        for member in named.dropLast() {
            #expect(viewers.map(bench.member).contains(member))
            #expect(viewers.count { bench.parent($0) == member } < 4)
            let way = Array(sequence(first: member) { bench.coordinator.parent(of: $0, stripe: 0) })
            #expect(!way.contains(bench.member(viewers[0])))
        }
    }

    @Test func `they are renewed whenever a member's age has doubled, and twice a minute at least`() {
        let bench = CoordinatorBench()
        _ = bench.join(.source)
        let viewer = bench.join()
        let seconds = (1...100).filter { _ in
            bench.pass(.seconds(1))
            return offers(bench, to: viewer) != nil
        }
        #expect(seconds == [1, 3, 6, 12, 24, 48, 78])
    }

    @Test func `another stream brings other admission tokens at once`() {
        let bench = CoordinatorBench()
        let source = bench.join(.source)
        let viewer = bench.join()
        #expect(offers(bench, to: viewer)?.first?.admissionToken.epoch == 0xABC0)
        let state = StreamStateMessage(epoch: 0xDEF0, hasEnded: false, highestSequence: 1, keyPeriod: 1)
        bench.say(.streamState(state), source)
        #expect(offers(bench, to: viewer)?.first?.admissionToken.epoch == 0xDEF0)
    }
}
