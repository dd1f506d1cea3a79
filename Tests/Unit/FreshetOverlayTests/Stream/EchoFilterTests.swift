import FreshetCore
import Testing

@testable import FreshetOverlay

@Suite struct EchoFilterTests {
    private func echoNotices(_ bench: DirectBench) -> Int {
        bench.events.count { if case .notice(let text) = $0 { text.contains("echo") } else { false } }
    }

    @Test(arguments: [1000, 1001] as [UInt32], [1, 80])
    func `an echo is named, and never follows its original`(ssrc: UInt32, delay: Int) throws {
        let bench = DirectBench { $0.stays = true }
        let source = bench.add(ssrc: ssrc)
        try bench.run(100)
        bench.add(ssrc: 1000).skip(100 - delay)
        try bench.run(100)
        source.isOn = false
        try bench.run(delay)
        #expect(bench.delivered.map(\.extendedSequence) == Array(0..<200) && bench.sources == [1000])
        #expect(echoNotices(bench) == 1)
    }

    @Test func `an echo of a packet that was lost here is no second source`() throws {
        let bench = DirectBench()
        let source = bench.add(ssrc: 2)
        try bench.run(20)
        bench.add(ssrc: 2).skip(18)
        try bench.run(20)
        source.skip(1)
        try bench.run(20)
        #expect(echoNotices(bench) == 1)
        #expect(!bench.events.contains { if case .secondSource = $0 { true } else { false } })
    }

    @Test func `a redundant sender of the same stream takes over without a gap`() throws {
        let bench = DirectBench()
        let source = bench.add(ssrc: 2)
        try bench.run(20)
        bench.add(ssrc: 2).skip(18)
        try bench.run(80)
        source.isOn = false
        try bench.run(102)
        #expect(bench.delivered.map(\.extendedSequence) == Array(0..<200) && bench.sources == [2])
    }
}
