import FreshetCore
import Testing

@testable import FreshetEngine

@Suite struct ReadBatchingTests {
    /// A receiver with a turn every 10 ms.
    private struct Receiver {
        var batching: ReadBatching
        var counters = Counters()
        var now = Instant.zero

        init(latency: Int64 = 200) {
            batching = ReadBatching(latency: .milliseconds(latency))
        }

        /// The last interval in milliseconds.
        mutating func run(seconds: Double, packetsPerTurn: Int = 8) -> Int64 {
            var interval = Nanoseconds.zero
            for _ in 0..<Int(seconds * 100) {
                now = now + .milliseconds(10)
                counters.add(.received, packetsPerTurn)
                interval = batching.interval(after: counters, now: now)
            }
            return interval.count / 1_000_000
        }
    }

    @Test func `a steady stream waits a tenth of the latency, once its rate is known and while it comes`() {
        var receiver = Receiver()
        #expect(receiver.run(seconds: 0.5) == 0)
        #expect(receiver.run(seconds: 1) == 20)
        #expect(receiver.run(seconds: 0.01, packetsPerTurn: 0) == 0)
    }

    @Test(arguments: [Counter.requestsOut, .recovered, .kernelDrops])
    func `a missing packet ends it for ten seconds`(counter: Counter) {
        var receiver = Receiver()
        #expect(receiver.run(seconds: 2) == 20)
        receiver.counters.add(counter)
        #expect(receiver.run(seconds: 9.9) == 0)
        #expect(receiver.run(seconds: 0.2) == 20)
    }

    @Test func `a long round trip keeps the whole latency`() {
        var receiver = Receiver()
        receiver.counters[.roundTripNanoseconds] = 26_000_000
        #expect(receiver.run(seconds: 2) == 0)
    }

    @Test func `a channel reads more rarely after its start, unless it is urgent`() {
        let interval = ReadInterval(longest: .milliseconds(60), latency: .seconds(1), now: .zero)
        var context = StageContext(pool: PacketPool(slotCount: 1), random: PRNG(seed: 0))
        #expect(interval.next(context: context) == .zero)
        context.now = .zero + .seconds(2)
        #expect(interval.next(context: context) == .milliseconds(60))
        context.isUrgent = true
        #expect(interval.next(context: context) == .zero)
    }

    @Test func `channels on one thread read together in groups, and never later than alone`() {
        let interval = ReadInterval(longest: .milliseconds(100), latency: .seconds(1), now: .zero)
        var context = StageContext(pool: PacketPool(slotCount: 1), random: PRNG(seed: 0))
        var countsByPhase: [Int64: Int] = [:]
        for index in 0..<1280 {
            context.sharedLoopIndex = index
            context.now = .zero + .seconds(3) + .milliseconds(Int64(index * 13))
            let wait = interval.next(context: context)
            #expect(wait > .zero && wait <= .milliseconds(100))
            countsByPhase[(context.now + wait).nanoseconds % 100_000_000, default: 0] += 1
        }
        #expect(Array(countsByPhase.values) == Array(repeating: 64, count: 20))
    }

    @Test func `a batch has more than one packet`() {
        var slow = Receiver(latency: 100)
        #expect(slow.run(seconds: 2, packetsPerTurn: 1) == 0)
    }

    @Test func `a channel with retransmission reads rarely until a loss shows, if repairs have the time`() {
        func allowed(latency: Int64 = 200, roundTrip: Int = 1, groupRoundTrip: Int64 = 20) -> [Bool] {
            var interval = ReadInterval(
                longest: .milliseconds(100), latency: .milliseconds(latency), now: .zero)
            var context = StageContext(pool: PacketPool(slotCount: 1), random: PRNG(seed: 0))
            context.counters[.roundTripNanoseconds] = roundTrip * 1_000_000
            return [0, 1, 0, 0].map { nackCount in
                context.counters.add(.requestsOut, nackCount)
                context.now = context.now + .seconds(6)
                interval.noteTurn(group: .init(roundTrip: .milliseconds(groupRoundTrip)), context: context)
                return interval.allowsRepair
            }
        }
        #expect(allowed() == [true, false, false, true])
        #expect(!allowed(groupRoundTrip: 30).contains(true))
        #expect(!allowed(latency: 150).contains(true) && !allowed(roundTrip: 20).contains(true))
    }
}
