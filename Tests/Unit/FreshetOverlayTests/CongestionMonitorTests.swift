import FreshetCore
import Testing

@testable import FreshetOverlay

struct CongestionMonitorTests {
    /// A receiver of 100 packets a second.
    private final class Bench {
        var monitor: CongestionMonitor
        var context = StageContext(pool: PacketPool(slotCount: 4), random: PRNG(seed: 1))
        private var number: Int64 = 0

        init(_ mode: CongestionMonitor.Mode = .on) {
            monitor = CongestionMonitor(mode, latency: .milliseconds(200))
        }

        /// Of 100 packets, `loss` are lost at first and `residual` for good; the others wait `queue` milliseconds.
        func run(seconds: Int = 0, packets: Int = 0, queue: Int64 = 0, loss: Int64 = 0, residual: Int64 = 0) {
            for _ in 0..<seconds * 100 + packets {
                number += 1
                let draw = number * 37 % 100
                if draw < residual { continue }
                var info = PacketInfo()
                info.extendedSequence = number
                info.rtpTimestamp = UInt32(truncatingIfNeeded: number * 900 - 450_000)
                info.arrival = .zero + .milliseconds(number * 10 + queue)
                info.flags = draw < loss ? .isRetransmission : []
                context.now = info.arrival
                _ = monitor.note(info, byteCount: 1250, context: &context)
            }
        }
    }

    @Test("A full queue limits repair at once, caps it after two seconds, and trips the breaker after five")
    func steps() {
        let bench = Bench()
        bench.run(seconds: 3)
        #expect(!bench.monitor.throttle.isActive)
        bench.run(seconds: 1, queue: 100, residual: 50)
        #expect(bench.monitor.throttle.isActive && !bench.monitor.throttle.isCapped)
        bench.run(seconds: 2, queue: 100, residual: 50)
        #expect(bench.monitor.throttle.isCapped && bench.monitor.isCongested && !bench.monitor.hasTripped)
        bench.run(seconds: 3, queue: 100, residual: 50)
        #expect(bench.monitor.hasTripped)
        #expect(bench.monitor.summary.hasPrefix("the link carries 0.5"))
        bench.run(seconds: 4)
        #expect(!bench.monitor.throttle.isActive && !bench.monitor.isCongested && !bench.monitor.hasTripped)
    }

    @Test func `loss below a former parent is no reason to step down`() {
        let bench = Bench()
        bench.monitor.noteParents(0, now: .zero)
        bench.run(seconds: 3, residual: 50)
        #expect(bench.monitor.overloadKilobits != nil)
        bench.monitor.noteParents(1, now: bench.context.now)
        for _ in 0..<3 {
            #expect(bench.monitor.overloadKilobits == nil)
            bench.run(seconds: 1)
        }
    }

    @Test func `a stripe that catches up is no congestion`() {
        let bench = Bench()
        var lagging: Int64 = 1
        for number in stride(from: Int64(1000), to: 1500, by: 2) {
            var numbers = [number, lagging + 400]
            if number % 8 == 0 { numbers.append(lagging + 402) }
            lagging += 2 * Int64(numbers.count - 1)
            for sequence in numbers {
                var info = PacketInfo()
                info.extendedSequence = sequence
                info.rtpTimestamp = UInt32(sequence * 900)
                info.arrival = .zero + .milliseconds(number * 10)
                bench.context.now = info.arrival
                _ = bench.monitor.note(info, byteCount: 1250, context: &bench.context)
            }
        }
        #expect(!bench.monitor.isCongested && bench.monitor.overloadKilobits == nil)
    }

    @Test func `a delay that keeps falling does not limit repair`() {
        let bench = Bench()
        bench.run(seconds: 2)
        for lag in stride(from: Int64(1000), to: 600, by: -2) { bench.run(packets: 1, queue: lag) }
        #expect(!bench.monitor.throttle.isActive)
        bench.run(seconds: 1, queue: 600)
        #expect(bench.monitor.throttle.isActive)
    }

    @Test("A cap under which more stays lost is lifted, and the loss is not called congestion")
    func capThatHarms() {
        let bench = Bench()
        bench.run(seconds: 3, loss: 25, residual: 7)
        #expect(bench.monitor.throttle.isCapped)
        bench.run(seconds: 2, loss: 25, residual: 18)
        #expect(!bench.monitor.throttle.isCapped)
        bench.run(seconds: 8, loss: 25, residual: 7)
        #expect(!bench.monitor.throttle.isCapped && bench.context.counters[.congestedSeconds] == 0)
    }

    @Test("A delay that costs no packets is soon taken for the route's")
    func route() {
        let bench = Bench()
        bench.run(seconds: 2, loss: 20)
        bench.run(seconds: 6, queue: 60, loss: 20)
        #expect(!bench.monitor.throttle.isActive && !bench.monitor.isCongested)
    }

    @Test("After a pause severe loss trips the breaker sooner; switched off, nothing does")
    func modes() {
        for (mode, trips) in [(CongestionMonitor.Mode.trial, true), (.on, false), (.off, false)] {
            let bench = Bench(mode)
            bench.run(seconds: 3, residual: 50)
            #expect(bench.monitor.hasTripped == trips)
            #expect(bench.monitor.throttle.isCapped == (mode != .off))
        }
    }
}
