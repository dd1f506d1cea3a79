import FreshetCore
import FreshetNet
import Testing

@testable import FreshetGateway

@Suite struct BufferPolicyTests {
    /// A ring of 1 MiB after GOPs of `byteCount` bytes, which are so many `seconds` old. Each byte is its GOP's age.
    private func ring(_ policy: BufferPolicy, byteCount: Int, seconds: [UInt8]) -> BroadcastRing {
        let ring = BroadcastRing(capacity: 1 << 20, policy: policy, joints: .every(1))
        append(to: ring, byteCount: byteCount, seconds: seconds)
        return ring
    }

    private func append(to ring: BroadcastRing, byteCount: Int, seconds: [UInt8]) {
        for age in seconds {
            ring.mark(isStart: true, needsHead: false, at: MonotonicClock.now - .seconds(Int64(age)))
            for _ in 0..<byteCount / 10_000 {
                [UInt8](repeating: age, count: 10_000).withUnsafeBytes(ring.append)
            }
        }
    }

    private func read(_ ring: BroadcastRing, from start: BroadcastRing.Cursor) -> [UInt8] {
        var cursor = start
        var bytes = [UInt8](repeating: 0xFF, count: 16 << 20)
        var all: [UInt8] = []
        while case .bytes(let count) = bytes.withUnsafeMutableBytes({ ring.read(&cursor, into: $0) }) {
            all += bytes[..<count]
        }
        return all
    }

    @Test func `a buffer grows for a long GOP, and for the one before it that HLS needs`() {
        let ring = ring(
            BufferPolicy(history: ByteBudget(16 << 20), growth: ByteBudget(64 << 20)), byteCount: 6_000_000,
            seconds: [16, 8, 0])
        #expect(read(ring, from: .atKeyframe).count == 6_000_000)
        let history = read(ring, from: .atHistory)
        #expect(history.count == 12_000_000)
        #expect(
            stride(from: 0, to: history.count, by: 4000).allSatisfy {
                history[$0] == ($0 < 6_000_000 ? 8 : 0)
            })
    }

    @Test(arguments: [(100_000, 0), (6_000_000, 60)] as [(Int, UInt8)])
    func `a low rate takes nothing of the budget, nor does video without keyframes`(
        byteCount: Int, age: UInt8
    ) {
        let budget = ByteBudget(64 << 20)
        let ring = ring(BufferPolicy(growth: budget), byteCount: byteCount, seconds: [age, age])
        #expect(ByteBudget.Share(of: budget).raise(to: 64 << 20) && ring.byteCount == 2 * byteCount)
    }

    /// 16 MiB hold half of the history at 35.8 Mbit/s.
    @Test func `under a high demand, only a stream that has had a reader of its history keeps that`() {
        let demand = HistoryDemand(budget: 16 << 20)
        let budget = ByteBudget(16 << 20)
        let policy = BufferPolicy(history: budget, historyDemand: demand)
        let watched = ring(policy, byteCount: 100_000, seconds: [4, 3])
        let unwatched = ring(policy, byteCount: 100_000, seconds: [4, 3])
        let share = HistoryDemand.Share(of: demand)
        share.update(kilobits: 35_000)
        append(to: watched, byteCount: 100_000, seconds: [2])
        #expect(read(watched, from: .atHistory).count == 300_000)
        share.update(kilobits: 36_000)
        for ring in [watched, unwatched] { append(to: ring, byteCount: 100_000, seconds: [1, 0]) }
        #expect(ByteBudget.Share(of: budget).raise(to: (16 << 20) - 400_000))
        #expect(read(watched, from: .atHistory).count == 500_000)
        #expect(read(unwatched, from: .atHistory) == [UInt8](repeating: 0, count: 100_000))
        withExtendedLifetime(share) {}
    }

    @Test func `a stream that has ended is no demand`() {
        let demand = HistoryDemand(budget: 16 << 20)
        var share: HistoryDemand.Share? = HistoryDemand.Share(of: demand)
        share?.update(kilobits: 80_000)
        withExtendedLifetime(share) { #expect(demand.isHigh) }
        share = nil
        #expect(!demand.isHigh)
    }

    @Test func `buffers share a budget, and give their part back`() {
        let policy = BufferPolicy(growth: ByteBudget(3 << 20))
        func fits() -> Bool {
            !read(ring(policy, byteCount: 2_000_000, seconds: [0]), from: .atKeyframe).isEmpty
        }
        withExtendedLifetime(ring(policy, byteCount: 2_000_000, seconds: [0])) { #expect(!fits()) }
        #expect(fits())
    }
}
