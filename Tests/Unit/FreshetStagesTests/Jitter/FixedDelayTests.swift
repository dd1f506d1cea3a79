import FreshetCore
import FreshetStages
import Testing

@Suite struct FixedDelayTests {
    /// A source sends a packet each 10 ms from the instant 1 s on, for 10 s. `path` says how many milliseconds each takes.
    /// Returns by how many each is played out after it was sent.
    private func play(
        _ texts: [(String, String)], playerDelay: Int64 = 0, isClockKnown: (Int64) -> Bool = { _ in true },
        path: (Int64) -> Int64
    ) throws -> (delays: [Int64], notices: [String]) {
        let arguments = try StageArguments(descriptor: JitterStage.descriptor, texts: texts)
        let bench = try StageBench(try JitterStage(arguments: arguments))
        #expect(bench.context.shared.sourceClockDemand == .distantFuture)
        bench.context.shared.outputDelay = .milliseconds(playerDelay)
        var arrival: Int64 = 0
        for index in 0..<Int64(1000) {
            let timestamp = 0xFFFF_0000 &+ UInt32(900 * index)
            let reading = SourceClockReading(
                ssrc: 0, timestamp: timestamp, instant: milliseconds(1000 + 10 * index))
            bench.context.shared.sourceClock = isClockKnown(index) ? reading : nil
            arrival = max(arrival, 1000 + 10 * index + path(index))
            try bench.give(index, at: milliseconds(arrival), timestamp: timestamp)
        }
        try bench.finish()
        #expect(bench.seen.map(\.sequence) == Array(0..<1000))
        let delays = bench.seen.map {
            ($0.instant.nanoseconds + 500_000) / 1_000_000 - 1000 - 10 * $0.sequence
        }
        return (delays, bench.notices())
    }

    @Test(arguments: [(0, "100"), (20, "400"), (180, "500")] as [(Int64, String)])
    func `the delay counts from the source, whatever the path and the latency`(path: Int64, latency: String)
        throws
    {
        let played = try play([("latency", latency), ("delay", "1s")], playerDelay: 300) { _ in path }
        #expect(Set(played.delays) == [700] && played.notices.isEmpty)
    }

    @Test(arguments: [(10, 150), (150, 10)] as [(Int64, Int64)])
    func `another path changes nothing`(first: Int64, second: Int64) throws {
        let played = try play([("delay", "600")]) { $0 < 300 ? first : second }
        #expect(Set(played.delays) == [600] && played.notices.isEmpty)
    }

    @Test func `the last known path stands in for lost readings`() throws {
        let played = try play([("delay", "600")], isClockKnown: { $0 < 700 }, path: { _ in 80 })
        #expect(Set(played.delays) == [600] && played.notices.isEmpty)
    }

    @Test func `without the source's clock it counts from the arrival, and says so`() throws {
        let played = try play([("delay", "600")], isClockKnown: { _ in false }, path: { _ in 80 })
        #expect(Set(played.delays) == [680])
        #expect(played.notices.count == 1 && played.notices[0].contains("does not tell its clock"))
    }

    @Test func `a delay that is too short keeps the latency, and names one that would do`() throws {
        let played = try play([("delay", "500")], playerDelay: 300) { _ in 150 }
        #expect(Set(played.delays) == [350])
        #expect(played.notices.count == 1 && played.notices[0].contains("150 ms later; --delay 700ms"))
    }

    @Test(arguments: [(30, 400), (450, 450)] as [(Int64, Int64)])
    func `packets in order may leave early, but not before they have come`(path: Int64, expected: Int64)
        throws
    {
        let played = try play([("latency", "100"), ("delay", "600"), ("early", "200")]) { _ in path }
        #expect(Set(played.delays.dropFirst(30)) == [expected])
    }

    @Test func `a delay of over a minute is refused`() throws {
        let arguments = try StageArguments(descriptor: JitterStage.descriptor, texts: [("delay", "61s")])
        #expect(throws: StageError.self) { _ = try JitterStage(arguments: arguments) }
    }
}
