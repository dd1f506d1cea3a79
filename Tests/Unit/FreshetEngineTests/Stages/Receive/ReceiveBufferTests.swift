import FreshetCore
import Testing

@testable import FreshetEngine

@Suite struct ReceiveBufferTests {
    /// A receiver that would like to read every 100 ms.
    private struct Receiver: ~Copyable {
        var buffer: ReceiveBuffer
        var context = StageContext(pool: PacketPool(slotCount: 1), random: PRNG(seed: 0))

        init(byteCount: Int = 212_992) {
            buffer = ReceiveBuffer(byteCount: byteCount, wantedByteCount: 4 << 20)
        }

        /// Takes `count` datagrams at once after each `gap` of microseconds. Returns the interval then, in milliseconds.
        @discardableResult
        mutating func run(seconds: Int64, gap: Int64, count: Int = 1) -> Int64 {
            for _ in 0..<max(1, seconds * 1_000_000 / gap) {
                context.now = context.now + .microseconds(gap)
                for _ in 0..<count { buffer.headroom.note(arrival: context.now) }
            }
            return buffer.interval(upTo: .milliseconds(100), now: context.now).count / 1_000_000
        }

        /// The notices after an overflow.
        mutating func overflow() -> Int {
            context.counters.add(.kernelDrops)
            buffer.check(context: &context)
            defer { context.events.removeAll() }
            return context.events.count
        }
    }

    @Test func `a paced stream waits as long as a quarter of a small buffer holds it`() {
        for (gap, expected) in [(2700, 100...100), (500, 20...24), (100, 4...5), (25, 0...0)]
            as [(Int64, ClosedRange<Int64>)]
        {
            var receiver = Receiver()
            #expect(receiver.run(seconds: 0, gap: gap) == 0)
            let interval = receiver.run(seconds: 2, gap: gap)
            #expect(expected.contains(interval), "\(gap): \(interval)")
        }
    }

    @Test
    func `a sender of whole frames never waits in a small buffer, although its frames are small so far`() {
        var small = Receiver()
        #expect(small.run(seconds: 60, gap: 40_000, count: 8) == 0)
        var large = Receiver(byteCount: 4 << 20)
        #expect(large.run(seconds: 0, gap: 40_000, count: 8) >= 20)
        #expect(large.run(seconds: 2, gap: 40_000, count: 8) == 100)
    }

    @Test func `a slow stream waits only once it has had no burst for longer than a GOP`() {
        var receiver = Receiver()
        #expect(receiver.run(seconds: 10, gap: 40_000) == 0)
        #expect(receiver.run(seconds: 3, gap: 40_000) == 100)
        #expect(receiver.run(seconds: 0, gap: 40_000, count: 30) == 0)
        #expect(receiver.run(seconds: 25, gap: 40_000) == 0)
    }

    @Test
    func `an overflow while packets wait ends the waiting, and only a later one blames the kernel, once`() {
        var receiver = Receiver()
        #expect(receiver.run(seconds: 2, gap: 2700) == 100)
        #expect(receiver.overflow() == 0)
        #expect(receiver.run(seconds: 50, gap: 2700) == 0)
        #expect(receiver.overflow() == 1 && receiver.overflow() == 0)
        #expect(receiver.run(seconds: 11, gap: 2700) == 100)
        var tuned = Receiver(byteCount: 4 << 20)
        #expect(tuned.overflow() == 0)
    }
}
