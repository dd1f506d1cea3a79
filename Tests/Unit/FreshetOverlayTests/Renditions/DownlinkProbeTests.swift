import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct DownlinkProbeTests {
    /// Probes for `rate` packets a second on a link that has `spare`, with a bucket of `burst` packets and a queue of
    /// `queueLimit` seconds. Gives the outcome and the longest wait in the queue.
    private func probe(
        rate: Int, spare: Double, burst: Double = 0, queueLimit: Double = 1, trip: Double = 0.02,
        lossPercent: UInt64 = 0,
        seed: UInt64 = 1
    ) -> (outcome: DownlinkProbe.Outcome?, longestWait: Double) {
        func instant(_ seconds: Double) -> Instant { .zero + Nanoseconds(Int64(seconds * 1e9)) }
        var (probe, random) = (DownlinkProbe(packetsPerSecond: rate, now: .zero), PRNG(seed: seed))
        var (free, longest, answers) = (-burst / spare, 0.0, [(request: Double, arrival: Double)]())
        for now in stride(from: 0.0, to: 6, by: 0.002) where probe.outcome == nil {
            while let answer = answers.first, answer.arrival <= now {
                probe.noteAnswer(to: instant(answer.request), arrival: instant(answers.removeFirst().arrival))
            }
            let count = probe.advance(to: instant(now))
            guard count > 0, random.below(100) >= lossPercent else { continue }
            for _ in 0..<count where free - now <= queueLimit {
                free = max(free, now - burst / spare) + 1 / spare
                longest = max(longest, free - now)
                if random.below(100) >= lossPercent { answers.append((now, max(now, free) + trip)) }
            }
        }
        return (probe.outcome, longest)
    }

    @Test(arguments: [20, 200, 3000], [0.002, 0.15])
    func `it passes where the link has the rate, and fails where it lacks a quarter`(rate: Int, trip: Double)
    {
        #expect(probe(rate: rate, spare: Double(rate) * 1.2, trip: trip).outcome == .passed)
        #expect(
            probe(rate: rate, spare: Double(rate) * 0.75, burst: Double(rate) / 10, trip: trip).outcome
                == .failed)
    }

    @Test func `a probe far above the link builds only a short queue`() {
        let result = probe(rate: 2000, spare: 200)
        #expect(result.outcome == .failed && result.longestWait < 0.2, "\(result)")
    }

    @Test func `a policer fails it, and a parent that does not answer decides nothing`() {
        #expect(probe(rate: 200, spare: 100, burst: 10, queueLimit: 0).outcome == .failed)
        #expect(probe(rate: 200, spare: 1000, lossPercent: 100).outcome == .unanswered)
    }

    @Test func `random loss seldom fails it`() {
        #expect(
            (1...20).count { probe(rate: 200, spare: 1000, lossPercent: 3, seed: $0).outcome == .passed }
                >= 19)
    }
}
