import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

@Suite struct EngineBuilderTests {
    private func loops(_ text: String) throws -> [Loop] {
        let pipeline = try Pipeline(text: text, registry: StageRegistry())
        var builder = EngineBuilder(pipeline, options: EngineOptions(), seed: 1, controlWakeup: try Wakeup())
        return try builder.loops()
    }

    /// How long the source of the network loop may keep what it has read.
    private func gatherInterval(_ text: String) throws -> Nanoseconds {
        try loops(text)[0].segments[0].steps[0].stage.context.gatherInterval
    }

    @Test func `a receiver gathers packets for a recorder, with what only sorts them between`() throws {
        let receive = "udp-receive url=rtp://127.0.0.1:5004"
        let record = "record output=/dev/null format=ts"
        #expect(try gatherInterval("\(receive) ! reorder ! depacketize ! \(record)") == .milliseconds(50))
        #expect(
            try gatherInterval("\(receive) ! depacketize ! file path=/dev/null") == Nanoseconds(12_500_000))
    }

    @Test(arguments: [
        "reorder ! depacketize ! stdout", "jitter ! depacketize ! record output=/dev/null format=ts",
        "udp-send to=rtp://127.0.0.1:5006",
    ])
    func `and for nobody who wants each at its time`(behind: String) throws {
        #expect(try gatherInterval("udp-receive url=rtp://127.0.0.1:5004 ! \(behind)") == .zero)
    }

    /// Whether `demux` in front of `text` is told to give no coded frames.
    private func refusesSamples(_ text: String) throws -> Bool {
        let steps = try loops("demux input=- ! \(text)").flatMap(\.segments).flatMap(\.steps)
        let demux = try #require(steps.first { $0.stage.descriptor.name == "demux" })
        return demux.stage.context.refusesSamples
    }

    @Test(arguments: [
        "file path=/dev/null", "pace ! stdout", "udp-send to=udp://127.0.0.1:5600",
        "tee [ record output=/dev/null format=ts ] [ stats ! stdout ]",
    ])
    func `a source hears that coded frames can go nowhere, however far behind`(behind: String) throws {
        #expect(try refusesSamples(behind))
    }

    @Test(arguments: [
        "record output=/dev/null format=ts", "remux format=mkv ! stdout",
        "pace ! packetize ! tee [ udp-send to=udp://127.0.0.1:5600 ] [ depacketize ! stdout ]",
    ])
    func `and nothing where they are taken`(behind: String) throws {
        #expect(try !refusesSamples(behind))
    }

    @Test func `there are as many packets more as stages may hold back`() throws {
        let loops = try loops(
            "udp-receive url=rtp://127.0.0.1:5004 ! reorder capacity=100000 ! tee queue=1000 "
                + "[ jitter capacity=50000 ! depacketize ! stdout ] [ depacketize ! stdout ]")
        #expect(loops[0].pool.slotCount == EngineOptions().packetLimit + 131_072 + 2 * 1000 + 65_536)
    }

    @Test func `a stage's report says in which branch it stands`() throws {
        let loops = try loops(
            "udp-receive url=rtp://127.0.0.1:5004 ! stats ! tee [ reorder ! depacketize ! stdout ] "
                + "[ dedup ! tee [ jitter ! depacketize ! stdout ] [ impair ! udp-send to=rtp://127.0.0.1:5006 ] ]"
        )
        let reports = loops.flatMap { $0.report.counters() }
        func branches(_ name: String) -> [[Int]] { reports.filter { $0.name == name }.map(\.branch) }
        #expect(branches("stats") == [[]])
        #expect(branches("reorder") == [[0]])
        #expect(branches("jitter") == [[1, 0]])
        #expect(branches("impair") == [[1, 1]])
        #expect(Set(branches("tee")) == [[], [1]])
        #expect(Set(branches("stdout")) == [[0], [1, 0]])
    }
}
