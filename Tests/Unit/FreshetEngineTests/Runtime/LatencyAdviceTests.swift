import FreshetCore
import FreshetEngine
import Testing

@Suite struct LatencyAdviceTests {
    /// The lines of 20 s at 250 packets a second, of which every other second loses `lost`.
    private func lines(latency: Int, roundTrip: Int, lost: Int, kernelDrops: Int = 0, recovered: Int = 0)
        -> [String]
    {
        var advice = LatencyAdvice()
        var counters = Counters()
        counters[.repairMilliseconds] = latency
        counters[.roundTripNanoseconds] = roundTrip * 1_000_000
        return (0..<20).compactMap { second in
            counters.add(.lost, second % 2 * lost)
            counters.add(.received, 250 - second % 2 * lost)
            counters.add(.requestsOut, second % 2 * lost)
            counters.add(.recovered, recovered)
            counters.add(.kernelDrops, kernelDrops)
            return advice.line(counters, now: .zero + .seconds(Int64(second)))
        }
    }

    @Test func `a long round trip and a burst each get one line with a latency that covers them`() {
        let far = lines(latency: 200, roundTrip: 150, lost: 2)
        #expect(
            far.count == 1 && far[0].contains("200 ms is too short") && far[0].hasSuffix("latency to 800"))
        let bursty = lines(latency: 300, roundTrip: 30, lost: 150)
        #expect(bursty.count == 1 && bursty[0].contains("latency to 2500, and the sender's history too"))
        #expect(bursty[0].hasSuffix("the sender needs --smoothing"))
    }

    @Test func `a group has no round trip, so its NACKs must have been answered`() {
        #expect(lines(latency: 200, roundTrip: 0, lost: 100, recovered: 1).count == 1)
        #expect(lines(latency: 200, roundTrip: 0, lost: 100) == [])
    }

    @Test func `there is no advice where more latency would not help`() {
        #expect(lines(latency: 200, roundTrip: 150, lost: 0) == [])
        #expect(lines(latency: 200, roundTrip: 1, lost: 2) == [])
        #expect(lines(latency: 0, roundTrip: 150, lost: 2) == [])
        #expect(lines(latency: 200, roundTrip: 150, lost: 2, kernelDrops: 1) == [])
    }
}
