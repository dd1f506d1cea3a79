import FreshetCore
import Testing

@testable import FreshetGateway

@Suite struct BroadcastRingTests {
    private static func append(_ ring: BroadcastRing, _ bytes: some Sequence<UInt8>) {
        Array(bytes).withUnsafeBytes { ring.append($0) }
    }

    /// What one read of up to `count` bytes gives; `nil` for nothing, empty for the end.
    private static func read(
        _ ring: BroadcastRing, _ cursor: inout BroadcastRing.Cursor, _ count: Int = 1000
    ) -> [UInt8]? {
        var buffer = [UInt8](repeating: 0, count: count)
        switch buffer.withUnsafeMutableBytes({ ring.read(&cursor, into: $0) }) {
        case .bytes(let count): return Array(buffer[..<count])
        case .nothing: return nil
        case .ended: return []
        }
    }

    @Test(arguments: [(0, 30), (5, 50), (20, 90)])
    func `a reader starts as early as it asks to, where it is not about to be overwritten`(
        seconds: Int64, first: UInt8
    ) {
        let ring = BroadcastRing(capacity: 100, joints: .every(1))
        for second in UInt8(0)..<10 {
            ring.mark(isStart: true, needsHead: false, at: .zero + .seconds(Int64(second)))
            Self.append(ring, second * 10..<second * 10 + 10)
        }
        var cursor = BroadcastRing.Cursor.atKeyframe
        cursor.earliestStart = .zero + .seconds(seconds)
        #expect(Self.read(ring, &cursor)?.first == first)
    }

    @Test func `after a seal, new readers get only what follows, from a start on`() {
        let ring = BroadcastRing(capacity: 100, joints: .every(1))
        var (earlier, later) = (BroadcastRing.Cursor(), BroadcastRing.Cursor.atHistory)
        ring.mark(isStart: true, needsHead: false)
        Self.append(ring, [1, 2])
        #expect(Self.read(ring, &earlier, 1) == [1])
        ring.seal()
        ring.mark(isStart: true, needsHead: false)
        Self.append(ring, [3])
        #expect(Self.read(ring, &later) == nil)
        ring.unseal(waitingForKeyframeUntil: .distantFuture)
        #expect(Self.read(ring, &later) == nil)
        Self.append(ring, [4])
        ring.mark(isStart: true, needsHead: false)
        Self.append(ring, [5])
        #expect(Self.read(ring, &later) == [5] && Self.read(ring, &earlier) == [2, 3, 4, 5])
    }

    @Test func `with a policy it keeps the newest start, and what a reader has not read`() {
        let ring = BroadcastRing(capacity: 1 << 20, policy: BufferPolicy(), joints: .every(1))
        func addGroup(_ number: UInt8) {
            ring.mark(isStart: true, needsHead: false)
            for _ in 0..<10 { Self.append(ring, [UInt8](repeating: number, count: 10_000)) }
        }
        func oldestGroup() -> UInt8? {
            var cursor = BroadcastRing.Cursor()
            cursor.earliestStart = .zero
            return Self.read(ring, &cursor)?.first
        }
        for number in UInt8(1)...3 { addGroup(number) }
        #expect(oldestGroup() == 3)
        var slow = BroadcastRing.Cursor()
        #expect(Self.read(ring, &slow, 1) == [3])
        for number in UInt8(4)...9 { addGroup(number) }
        #expect(oldestGroup() == 3)
        let expected = (UInt8(3)...5).flatMap { [UInt8](repeating: $0, count: 100_000) }.dropFirst()
        let isWhole = Self.read(ring, &slow, expected.count) == Array(expected)
        #expect(isWhole && slow.skippedByteCount == 0)
        slow = BroadcastRing.Cursor()
        addGroup(10)
        #expect(oldestGroup() == 10)
    }

    @Test func everyReaderGetsEveryByteInItsOwnTime() {
        let ring = BroadcastRing(capacity: 100, joints: .every(1))
        var random = PRNG(seed: 3)
        var (fast, slow) = (BroadcastRing.Cursor(), BroadcastRing.Cursor())
        Self.append(ring, [0])
        #expect(Self.read(ring, &fast) == nil && Self.read(ring, &slow) == nil)
        var (sent, gotFast, gotSlow) = ([UInt8](), [UInt8](), [UInt8]())
        for _ in 0..<2000 {
            let more = (0..<Int(random.below(20))).map { _ in UInt8(random.below(256)) }
            // The slow one never falls behind by more than the ring holds.
            if sent.count - gotSlow.count + more.count > 100 {
                while let bytes = Self.read(ring, &slow, 7) { gotSlow += bytes }
            }
            Self.append(ring, more)
            sent += more
            while let bytes = Self.read(ring, &fast) { gotFast += bytes }
        }
        ring.close()
        while let bytes = Self.read(ring, &slow, 7), !bytes.isEmpty { gotSlow += bytes }
        #expect(Self.read(ring, &fast) == [])
        #expect(gotFast == sent && gotSlow == sent)
        #expect(slow.skippedByteCount == 0)
    }

    @Test func aReaderThatIsTooSlowGoesOnAtTheNewestStart() {
        let ring = BroadcastRing(capacity: 64, joints: .every(4))
        var cursor = BroadcastRing.Cursor()
        ring.mark(isStart: true, needsHead: false)
        Self.append(ring, 0..<8)
        #expect(Self.read(ring, &cursor, 4) == [0, 1, 2, 3])
        Self.append(ring, 8..<80)
        ring.mark(isStart: true, needsHead: true)
        Self.append(ring, 80..<100)
        #expect(Self.read(ring, &cursor) == Array(80..<100))
        #expect(cursor.skippedByteCount == 76)
    }

    @Test func aNewReaderStartsAtTheNewestStartWithTheHead() {
        let ring = BroadcastRing(capacity: 64, joints: .every(1))
        ring.setHead([200, 201, 202])
        Self.append(ring, 0..<10)
        ring.mark(isStart: true, needsHead: true)
        Self.append(ring, 10..<20)
        ring.mark(isStart: false, needsHead: false)
        Self.append(ring, 20..<30)
        var cursor = BroadcastRing.Cursor()
        var got: [UInt8] = []
        while let bytes = Self.read(ring, &cursor, 2) { got += bytes }
        #expect(got == [200, 201, 202] + Array(10..<30))
        var tables = BroadcastRing.Cursor()
        ring.mark(back: 5, isStart: true, needsHead: false)
        #expect(Self.read(ring, &tables) == Array(25..<30))
    }

    @Test func `a slow reader gets the rest of its piece, and skips to the newest start`() {
        let ring = BroadcastRing(capacity: 32, joints: .marks)
        var (inside, between) = (BroadcastRing.Cursor(), BroadcastRing.Cursor())
        #expect(Self.read(ring, &inside) == nil)
        ring.mark(isStart: true, needsHead: false)
        Self.append(ring, 0..<8)
        ring.mark(isStart: false, needsHead: false)
        #expect(Self.read(ring, &inside, 4) == [0, 1, 2, 3])
        #expect(Self.read(ring, &between) == Array(0..<8))
        Self.append(ring, 8..<24)
        ring.mark(isStart: true, needsHead: false)
        Self.append(ring, 24..<42)
        #expect(Self.read(ring, &inside, 3) == [4, 5, 6])
        #expect(Self.read(ring, &inside) == [7])
        #expect(Self.read(ring, &inside) == Array(24..<42))
        #expect(Self.read(ring, &between) == Array(24..<42))
        #expect(between.skippedByteCount == 16)
    }

    @Test func moreThanFitsLeavesTheLast() {
        let ring = BroadcastRing(capacity: 16, joints: .every(1))
        var cursor = BroadcastRing.Cursor()
        Self.append(ring, [9])
        #expect(Self.read(ring, &cursor) == nil)
        Self.append(ring, 0..<100)
        ring.mark(back: 16, isStart: true, needsHead: false)
        #expect(Self.read(ring, &cursor) == Array(84..<100))
        #expect(cursor.skippedByteCount == 84)
        // More marks than are kept.
        for number in 0..<5000 {
            ring.mark(isStart: true, needsHead: false)
            Self.append(ring, [UInt8(number & 255)])
        }
        var late = BroadcastRing.Cursor()
        #expect(Self.read(ring, &late) == [UInt8(4999 & 255)])
    }
}
