import Testing

@testable import FreshetEngine

@Suite struct TurnQuotaTests {
    @Test(arguments: [1, 3, 4, 5, 8, 64])
    func `loops that are always due run in turn, a few in each pass`(count: Int) {
        var quota = TurnQuota()
        let passes = (0..<60).map { _ in
            quota.startPass()
            return (0..<count).filter { quota.admits($0) }
        }
        #expect(passes.allSatisfy { $0.count <= TurnQuota.limit })
        #expect(Array(passes.joined().prefix(3 * count)) == (0..<3 * count).map { $0 % count })
    }
}
