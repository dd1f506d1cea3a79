import FreshetCore
import FreshetStages
import Testing

struct DedupStageTests {
    private func bench() throws -> StageBench<DedupStage> {
        try StageBench(DedupStage(arguments: StageArguments(descriptor: DedupStage.descriptor, texts: [])))
    }

    @Test("Two copies of a stream become one, in the order of first arrival")
    func twoPaths() throws {
        let bench = try bench()
        for sequence: Int64 in 1...100 {
            try bench.give(sequence, at: milliseconds(sequence))
            if sequence > 20 {
                try bench.give(sequence - 20, at: milliseconds(sequence), flags: .isFromSecondPath)
            }
        }
        #expect(bench.seen.map(\.sequence) == Array(1...100))
        #expect(bench.context.counters[.duplicates] == 80)
        #expect(bench.context.counters[.lost] == 0)
    }

    @Test("What is missing is counted, and what comes late takes its own off again")
    func missing() throws {
        let bench = try bench()
        for sequence: Int64 in [2, 3, 5, 6, 9] { try bench.give(sequence, at: milliseconds(1)) }
        #expect(bench.context.counters[.lost] == 3)
        try bench.give(4, at: milliseconds(2))
        try bench.give(7, at: milliseconds(3), flags: .isRetransmission)
        // Before the first that came: it was sent, and nothing is missing before it.
        try bench.give(1, at: milliseconds(4))
        #expect(bench.seen.map(\.sequence) == [2, 3, 5, 6, 9, 4, 7, 1])
        let counters = bench.context.counters
        #expect(counters[.lost] == 1 && counters[.reordered] == 2 && counters[.recovered] == 1)
    }

    @Test("Another source's numbers are its own, and the former one's last packets still pass")
    func epochs() throws {
        let bench = try bench()
        for sequence: Int64 in [10, 12] { try bench.give(sequence, at: milliseconds(1)) }
        for sequence: Int64 in [10, 11, 13] { try bench.give(sequence, at: milliseconds(2), epoch: 1) }
        try bench.give(11, at: milliseconds(3))
        #expect(bench.seen.map(\.sequence) == [10, 12, 10, 11, 13, 11])
        #expect(bench.context.counters[.lost] == 2)
    }

    @Test("A source that begins again with numbers that came before is followed")
    func restart() throws {
        let bench = try bench()
        for sequence: Int64 in 1...100 { try bench.give(sequence, at: milliseconds(1)) }
        for sequence: Int64 in 1...100 { try bench.give(sequence, at: milliseconds(3000 + sequence)) }
        #expect(bench.seen.map(\.sequence) == Array(1...100) + Array(32...100))
        #expect(bench.context.counters[.discontinuities] == 1)
    }

    @Test("With a latency, a packet that is repaired in time is never counted as lost")
    func latency() throws {
        let arguments = try StageArguments(descriptor: DedupStage.descriptor, texts: [("latency", "100ms")])
        let bench = try StageBench(DedupStage(arguments: arguments))
        for sequence: Int64 in [1, 3, 5] { try bench.give(sequence, at: milliseconds(sequence)) }
        try bench.give(2, at: milliseconds(90), flags: .isRetransmission)
        try bench.run(to: milliseconds(104))
        #expect(bench.context.counters[.lost] == 0)
        try bench.run(to: milliseconds(210))
        #expect(bench.context.counters[.lost] == 1)
        try bench.give(7, at: milliseconds(211))
        try bench.finish()
        #expect(bench.context.counters[.lost] == 2)
    }

    @Test("A packet without a number passes")
    func raw() throws {
        let bench = try bench()
        for _ in 0..<3 { try bench.give(at: milliseconds(1)) { $0.append(byteCount: 188) { _ in } } }
        #expect(bench.seen.count == 3)
    }
}
