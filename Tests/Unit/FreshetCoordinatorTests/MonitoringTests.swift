import FreshetCore
import FreshetCoordinator
import FreshetWire
import Testing

struct MonitoringTests {
    @Test func `damage begins at the highest member that has it, and is forgotten after ten seconds`() {
        let bench = CoordinatorBench()
        let chain = [
            bench.join(.source, children: 1), bench.join(children: 1), bench.join(children: 1), bench.join(),
        ]
        func report(losing: [UInt32], isSourceDamaged: Bool = false) -> [String] {
            for connection in chain {
                var report = ReportMessage()
                report.delivery.kilobits = 1000
                report.delivery.lostCount = losing.contains(connection) ? 3 : 0
                report.delivery.damagedCount = isSourceDamaged && connection == chain[0] ? 1 : 0
                bench.say(.report(report), connection)
            }
            bench.pass(.seconds(1))
            return chain.map(bench.member).map {
                bench.coordinator.isFirstDamaged($0)
                    ? "first" : bench.coordinator.isDamaged($0) ? "damaged" : ""
            }
        }
        #expect(report(losing: [chain[2], chain[3]]) == ["", "", "first", "damaged"])
        for _ in 0..<9 { _ = report(losing: []) }
        #expect(report(losing: [chain[1]], isSourceDamaged: true) == ["first", "first", "", ""])
        // The child's loss is reported later than its parent's, and outlasts it.
        _ = report(losing: [chain[2]])
        for _ in 0..<7 { _ = report(losing: []) }
        #expect(report(losing: []) == ["", "", "damaged", ""])
        for _ in 0..<6 { _ = report(losing: [chain[2]]) }
        #expect(report(losing: [chain[2]]) == ["", "", "first", ""])
    }
}
