import FreshetCore
import FreshetNet
import Testing

@testable import FreshetGateway

@Suite struct BufferPolicyTests {
    /// A ring of 1 MiB after GOPs of `byteCount` bytes, which are so many `seconds` old. Each byte is its GOP's age.
    private func ring(_ policy: BufferPolicy, byteCount: Int, seconds: [UInt8]) -> BroadcastRing {
        let ring = BroadcastRing(capacity: 1 << 20, policy: policy, joints: .every(1))
        for age in seconds {
            ring.mark(isStart: true, needsHead: false, at: MonotonicClock.now - .seconds(Int64(age)))
            for _ in 0..<byteCount / 10_000 {
                [UInt8](repeating: age, count: 10_000).withUnsafeBytes(ring.append)
            }
        }
        return ring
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

    @Test func `buffers share a budget, and give their part back`() {
        let policy = BufferPolicy(growth: ByteBudget(3 << 20))
        func fits() -> Bool {
            !read(ring(policy, byteCount: 2_000_000, seconds: [0]), from: .atKeyframe).isEmpty
        }
        withExtendedLifetime(ring(policy, byteCount: 2_000_000, seconds: [0])) { #expect(!fits()) }
        #expect(fits())
    }
}
