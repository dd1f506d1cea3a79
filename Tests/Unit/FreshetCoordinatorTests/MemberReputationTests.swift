import FreshetCore
import FreshetWire
import Testing

@testable import FreshetCoordinator

struct MemberReputationTests {
    @Test func `only two different children within 10 s suspend a parent`() {
        var reputation = MemberReputation()
        let complaints: [(UInt32, Int64)] = [(1, 0), (1, 1_000), (2, 12_000), (1, 13_000)]
        let results = complaints.map {
            reputation.noteComplaint(by: MemberID($0), CoordinatorConfiguration(), now: ModelBench.at($1))
        }
        #expect(results == [false, false, false, true])
        #expect(
            reputation.isSuspended(now: ModelBench.at(42_999))
                && !reputation.isSuspended(now: ModelBench.at(43_000)))
    }

    @Test func `a bad report restarts the time to stability`() {
        var reputation = MemberReputation()
        _ = reputation.noteGoodReport(stableAfter: .seconds(5), now: .zero)
        reputation.noteBadReport()
        let results = [4_000, 8_000, 9_000].map {
            reputation.noteGoodReport(stableAfter: .seconds(5), now: ModelBench.at($0))
        }
        #expect(results == [false, false, true])
    }
}
