import FreshetCore
import FreshetCoordinator
import FreshetWire
import Testing

struct CongestionReviewTests {
    /// Lets `seconds` pass, in each of which everybody reports; those in `congested` get half of the stream.
    private func run(
        _ bench: CoordinatorBench, seconds: Int, congested: [UInt32] = [], fullUplink: UInt32? = nil,
        empty: UInt32? = nil
    ) {
        for _ in 0..<seconds {
            for connection in 1..<bench.next {
                var report = ReportMessage()
                var place = StripeReport()
                place.parent = bench.parent(connection) ?? .none
                place.receivedPerMille = congested.contains(connection) ? 500 : 1000
                report.stripeReports = [place]
                report.delivery.kilobits = connection == empty ? 0 : 1000
                report.congestion.isCongested = congested.contains(connection)
                report.congestion.isUplinkFull = connection == fullUplink
                bench.say(.report(report), connection)
            }
            bench.pass(.seconds(1))
        }
    }

    private func slots(_ bench: CoordinatorBench, _ connection: UInt32) -> Int32? {
        bench.coordinator.record(of: bench.member(connection))?.slots.limit
    }

    @Test("A relay with a full uplink changes places with its only child, and is tried again after a minute")
    func fullUplink() {
        let bench = CoordinatorBench()
        let (source, top, child) = (bench.join(.source, children: 1), bench.join(), bench.join())
        run(bench, seconds: 2, congested: [child], fullUplink: top)
        run(bench, seconds: 2)
        #expect(bench.parent(child) == bench.member(source) && bench.parent(top) == bench.member(child))
        #expect(slots(bench, top) == 0)
        run(bench, seconds: 60)
        #expect(slots(bench, top) == 4)
    }

    @Test("Viewers that were never well have no slots and get no parent suspended, until they recover")
    func slowViewers() {
        let bench = CoordinatorBench()
        let (source, top) = (bench.join(.source, children: 1), bench.join())
        let slow = [bench.join(), bench.join()]
        run(bench, seconds: 20, congested: slow)
        #expect(bench.parent(top) == bench.member(source))
        #expect(slow.map { bench.parent($0) } == [bench.member(top), bench.member(top)])
        #expect(slow.map { slots(bench, $0) } == [0, 0])
        let (suspensions, isCongested) = (
            bench.coordinator.tally.suspensionCount, bench.coordinator.isCongested(bench.member(slow[0]))
        )
        #expect(suspensions == 0 && isCongested)
        run(bench, seconds: 1)
        #expect(slow.map { slots(bench, $0) } == [4, 4])
    }

    @Test("A source whose children all begin to lose packets keeps as many as its uplink carried")
    func sourceUplink() {
        let bench = CoordinatorBench()
        let source = bench.join(.source)
        let viewers = [bench.join(), bench.join(), bench.join()]
        run(bench, seconds: 3)
        let children = viewers.filter { bench.parent($0) == bench.member(source) }
        #expect(children.count == 3)
        run(bench, seconds: 3, congested: viewers)
        #expect(viewers.count { bench.parent($0) == bench.member(source) } == 1)
        #expect(viewers.allSatisfy { bench.parent($0) != nil })
    }

    @Test("A member that reports no media while the source sends is starved, until media comes")
    func starved() {
        let bench = CoordinatorBench()
        let (source, viewer) = (bench.join(.source), bench.join())
        func isStarved() -> Bool { bench.coordinator.isStarved(bench.member(viewer)) }
        run(bench, seconds: 3, empty: source)
        #expect(!isStarved())
        run(bench, seconds: 2, empty: viewer)
        #expect(isStarved())
        run(bench, seconds: 1)
        #expect(!isStarved())
    }
}
