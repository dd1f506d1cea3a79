import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct BackupListTests {
    @Test func `cold backups come after all warm ones`() {
        var list = BackupList()
        list.assign([4, 5, 6])
        list.remove(5)
        #expect(!list.isColdNext(coldCount: 1))
        #expect([list.nextWarm(), list.nextWarm(), list.nextWarm()] == [4, 6, nil])
        #expect(list.isColdNext(coldCount: 1))
        #expect(list.nextCold() == 0)
        #expect(!list.isColdNext(coldCount: 1))
    }

    @Test(arguments: [(4, [6, 7]), (5, [6, 7]), (6, [7]), (9, [6, 7])])
    func `removing a backup during a failover skips no other`(removed: Int, untried: [Int]) {
        var list = BackupList()
        list.assign([4, 5, 6, 7])
        #expect([list.nextWarm(), list.nextWarm()] == [4, 5])
        list.remove(removed)
        #expect((0..<4).compactMap { _ in list.nextWarm() } == untried)
    }
}
