import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberReceptionTests {
    @Test func `loss is damage for 10 s, and is put down to a damaged parent for 5 s`() {
        var (delivery, reception) = (DeliveryReport(), MemberReception())
        delivery.lostCount = 2
        reception.noteInheritedDamage(now: .zero)
        reception.note(delivery, expectsMedia: true, now: ModelBench.at(5_000))
        #expect(reception.isDamageInherited && reception.emptyReportCount == 1)
        reception.note(delivery, expectsMedia: false, now: ModelBench.at(6_000))
        #expect(!reception.isDamageInherited && reception.emptyReportCount == 0 && reception.lostCount == 4)
        #expect(
            reception.isDamaged(now: ModelBench.at(15_999))
                && !reception.isDamaged(now: ModelBench.at(16_000)))
    }
}
