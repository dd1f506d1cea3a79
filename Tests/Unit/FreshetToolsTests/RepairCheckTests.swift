import Testing

@testable import FreshetTools

@Suite struct RepairCheckTests {
    @Test(arguments: [0, 7], [false, true])
    func `the first answer of the sender ends the NACKs`(lostCount: Int, isInGroup: Bool) {
        let played = RepairScene(lostRequestCount: lostCount, answersAtControlPort: isInGroup).play()
        #expect(played.check.outcome == .works && played.requestCount == lostCount + 1)
        #expect(!played.check.isPending)
    }

    @Test(arguments: [false, true])
    func `a sender that never answers gets twenty NACKs`(isInGroup: Bool) {
        let played = RepairScene(lostRequestCount: .max, answersAtControlPort: isInGroup).play()
        #expect(played.check.outcome == .requestsUnanswered(20) && played.requestCount == 20)
    }

    @Test(arguments: [RepairScene(isDelivered: false), RepairScene(lostRequestCount: .max)])
    func `a short check decides nothing, and asks for more time`(scene: RepairScene) {
        let check = scene.play(for: 600).check
        #expect(check.outcome == .unknown && check.isPending)
    }

    @Test(arguments: [RepairScene.Reports.noOffer, .foreign], [false, true])
    func `a sender that offers no repair gets no NACK, and no firewall is at fault`(
        reports: RepairScene.Reports, isDelivered: Bool
    ) {
        let played = RepairScene(reports: reports, isDelivered: isDelivered).play()
        #expect(played.check.outcome == .notOffered && played.requestCount == 0 && !played.check.isPending)
    }

    @Test func `a RIST sender of other software is taken to retransmit`() {
        #expect(RepairScene(reports: .foreign, isRIST: true).play().check.outcome == .unknown)
        let blocked = RepairScene(reports: .foreign, isDelivered: false, isRIST: true)
        #expect(blocked.play().check.outcome == .reportsDropped)
    }
}
