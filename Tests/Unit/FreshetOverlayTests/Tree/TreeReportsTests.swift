import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct TreeReportsTests: PartSuite {
    @Test func `counts wait for a connection, and are reported once`() {
        var state = state()
        var reports = TreeReports()
        reports.delivery.lostCount = 3
        for _ in 0..<2 { reports.noteSlow(MemberID(5)) }
        var sent: [ReportMessage] = []
        for isConnected in [false, true, true] {
            state.outbox.isConnected = isConnected
            reports.send(childCount: 0, coordinate: nil, uplinkKilobits: 0, in: &state)
            if case .report(let report) = state.outbox.nextMessage() { sent.append(report) }
        }
        #expect(sent.map(\.delivery.lostCount) == [3, 0])
        #expect(sent.map(\.slowChildren) == [[MemberID(5)], []])
    }

    @Test func `a change in congestion is reported at once`() {
        var state = state()
        var reports = TreeReports()
        reports.send(childCount: 0, coordinate: nil, uplinkKilobits: 0, in: &state)
        var congestion = CongestionReport()
        state.now = at(10)
        reports.setCongestion(congestion, in: &state)
        congestion.isCongested = true
        state.now = at(20)
        reports.setCongestion(congestion, in: &state)
        #expect(reports.deadline == at(20))
    }

    @Test(arguments: [(50, 500), (97, 970), (98, 1_000)] as [(Int64, UInt16)])
    func `a stripe reports its share of the expected packets`(count: Int64, perMille: UInt16) {
        var reception = StripeReception()
        _ = reception.endInterval(at: 0, stripeCount: 2)
        for index in 1...count { reception.note(2 * index) }
        #expect(reception.endInterval(at: 200, stripeCount: 2) == perMille)
    }
}
