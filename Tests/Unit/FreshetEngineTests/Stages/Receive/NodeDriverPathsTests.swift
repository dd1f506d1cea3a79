import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine
@testable import FreshetOverlay

/// One stream by two paths (SMPTE ST 2022-7).
@Suite struct NodeDriverPathsTests {
    private func pair() throws -> (bench: StreamBench, ports: (UInt16, UInt16)) {
        let ports = (freePort(), freePort())
        return (try StreamBench.receiver("rtp://127.0.0.1:\(ports.0),rtp://127.0.0.1:\(ports.1)"), ports)
    }

    @Test func `one source by two paths is one stream, numbered alike on both`() throws {
        let (bench, ports) = try pair()
        let first = try Hand("127.0.0.1", ports.0)
        let second = try Hand("127.0.0.1", ports.1)
        for sequence in 65_530..<65_560 { first.send(rtp(sequence)) }
        try bench.run(untilSeen: 30)
        for sequence in 65_540..<65_570 { second.send(rtp(sequence)) }
        try bench.run { bench.count(.received) == 60 }
        let numbers = bench.seen.map(\.sequence)
        let start = try #require(numbers.first)
        #expect(Array(numbers[..<30]) == Array(start..<start + 30))
        #expect(Array(numbers[30...]) == Array(start + 30..<start + 40) && bench.count(.duplicates) == 20)
        #expect(bench.seen.allSatisfy { $0.epoch == 0 && !$0.isDiscontinuity })
        #expect(bench.count(.sourceChanges) == 1 && bench.count(.foreign) == 0)
    }

    @Test
    func `the stream ends when no path goes on, and another source is followed only when both are silent`()
        throws
    {
        let (bench, ports) = try pair()
        let first = try Hand("127.0.0.1", ports.0)
        let second = try Hand("127.0.0.1", ports.1)
        for sequence in 0..<19 {
            first.send(rtp(sequence))
            second.send(rtp(sequence))
        }
        try bench.run { bench.count(.received) == 38 }
        bench.hold()
        let stranger = try Hand("127.0.0.1", ports.0)
        for sequence in 500..<520 { stranger.send(rtp(sequence, ssrc: 8)) }
        first.send(rtp(19))
        second.send(rtp(19))
        try bench.run { bench.count(.foreign) == 20 && bench.count(.received) == 40 }
        second.tell(ControlDatagram(ssrc: 2, highest: 19, count: 20, isBye: true))
        try bench.run { bench.nextDeadline == bench.now + StreamEnding.grace }
        bench.skip(StreamEnding.grace)
        try bench.turn()
        // The first path has sent no BYE: what its relay sends may have far to go.
        #expect(!bench.isFinished)
        bench.skip(.seconds(1))
        try bench.run { bench.isFinished }
        #expect(bench.count(.lost) == 0)
    }

    @Test func `a path that falls silent while the other goes on is told of, and so is its return`() throws {
        let (bench, ports) = try pair()
        let first = try Hand("127.0.0.1", ports.0)
        let second = try Hand("127.0.0.1", ports.1)
        first.send(rtp(0))
        second.send(rtp(0))
        try bench.run { bench.count(.received) == 2 }
        let notices = { bench.events.compactMap { if case .notice(let text) = $0 { text } else { nil } } }
        let end = bench.now + .seconds(10)
        var count = 1
        while notices().isEmpty, bench.now < end {
            first.send(rtp(count))
            count += 1
            try bench.run(untilSeen: count)
            bench.skip(.milliseconds(20))
        }
        #expect(notices().count == 1 && notices()[0].contains("nothing has come by 127.0.0.1:\(ports.1)"))
        second.send(rtp(count))
        try bench.run { notices().count == 2 }
        #expect(notices()[1] == "packets come by 127.0.0.1:\(ports.1) again")
    }

    @Test func `several paths need RTP, and are not too many`() {
        #expect(throws: StageError.self) {
            try ReceiveOptions.urls("udp://127.0.0.1:5004,udp://127.0.0.1:5006")
        }
        let many = (0..<9).map { "rtp://127.0.0.1:\(5004 + 2 * $0)" }.joined(separator: ",")
        #expect(throws: StageError.self) { try ReceiveOptions.urls(many) }
        #expect(throws: StageError.self) { try ReceiveOptions.urls("") }
    }
}
