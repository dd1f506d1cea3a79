import FreshetCore
import Testing

@testable import FreshetGateway

@Suite struct ArrivalClockTests {
    @Test(arguments: [-200, 0, 200] as [Int64])
    func `jitter is hidden, and drift and a stall are followed`(partsPerMillion: Int64) {
        var (clock, random) = (ArrivalClock(), PRNG(seed: 1))
        var worst = Nanoseconds.zero
        for frame in Int64(0)..<15_000 {
            let stall = Nanoseconds.seconds(frame < 7000 ? 100 : 130)
            let earliest = Instant.zero + stall + Nanoseconds(frame * 40 * (1_000_000 + partsPerMillion))
            let jitter = Nanoseconds.milliseconds(frame % 5 == 0 ? 0 : Int64(random.below(35)))
            let error = clock.time(of: frame * 40_000, arrivingAt: earliest + jitter) - earliest
            worst = max(worst, error, .zero - error)
        }
        #expect(worst < .milliseconds(2))
    }
}
