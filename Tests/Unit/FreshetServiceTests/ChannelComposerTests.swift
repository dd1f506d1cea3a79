import FreshetCore
import FreshetEngine
import Testing

@testable import FreshetService

@Suite struct ChannelComposerTests {
    private static let group = "source: 'rtp://239.77.1.1:5004'"
    private static let tree = "source: 'freshet://127.0.0.1:7400/a?pin=\(String(repeating: "A", count: 43))'"

    private func plan(_ settings: String) throws -> ChannelPlan {
        try configuration("{ channels: { a: { \(settings) } } }").channels[0].plan
    }

    private func names(_ stages: [PlannedStage]) -> String {
        stages.map { $0.kind.descriptor.name + $0.branches.map { " [\(names($0))]" }.joined() }.joined(
            separator: " ")
    }

    private func argument(_ name: String, of stage: String, in plan: ChannelPlan) -> String? {
        plan.allStages.first { $0.kind.descriptor.name == stage }?.argumentTexts.first { $0.name == name }?
            .text
    }

    @Test(arguments: [
        ("", "channel-rewind"), ("record: 'a.ts'", "channel-rewind"),
        ("record: { output: 'a.mkv', segment: '1m' }", "channel-rewind"),
        ("record: { output: 'a.ts', segment: '1m', streams: 'v:0' }", "channel-rewind"),
        ("record: { output: 'a.ts', segment: '1m', transcode: 'all' }", "channel-rewind"),
        ("record: { output: 'a.ts', segment: '1m' }", "record"), ("record: 'a.ts', segment: 60", "record"),
    ])
    func `viewers rewind in segments of MPEG-TS, which are made if need be`(settings: String, stage: String)
        throws
    {
        for source in [Self.group, "source: 'a.mp4'", "\(Self.group), tree: true"] {
            let plan = try plan("\(source), rewind: '2h', \(settings)")
            #expect(plan.rewindStage?.kind.descriptor.name == stage && plan.rewindWindow == .seconds(7200))
            #expect(plan.has(.recordsForRewind) == (stage == "channel-rewind"))
        }
    }

    @Test(arguments: [
        ("rewind: true", "rewind must be a duration"), ("rewind: 'long'", "rewind"),
        ("rewind: '1h', http: false, record: 'a.ts'", "rewind needs an HTTP output"),
        ("rewind: '1h', pace: 'off'", "rewind goes by the clock"),
        ("'rewind-from': '2030-01-01T00:00Z'", "rewind-from needs rewind"),
        ("rewind: '1h', 'rewind-from': '14:00'", "rewind-from must be a time with its zone"),
    ])
    func `rewind is refused where it cannot work`(settings: String, words: String) {
        let error = #expect(throws: PipelineError.self) { try plan("source: 'a.mp4', \(settings)") }
        #expect(error?.message.contains(words) == true, "\(error?.message ?? "")")
    }

    private static let layouts: [(String, String)] = [
        (group, "multicast-receive reorder depacketize health channel-serve"),
        (
            "\(group), record: 'a.ts', to: 'srt://127.0.0.1:9000'",
            "multicast-receive reorder depacketize health tee [channel-serve] [record] [push]"
        ),
        (
            "\(group), to: 'rtp://127.0.0.1:6000'",
            "multicast-receive tee [reorder depacketize health channel-serve] [dedup packetize udp-send]"
        ),
        (
            "\(group), tree: true",
            "multicast-receive jitter depacketize tee [channel-serve] [packetize health tree-send]"
        ),
        (
            "\(group), transcode: 'all', to: 'udp://127.0.0.1:6000'",
            "multicast-receive jitter depacketize transcode packetize pace depacketize "
                + "tee [channel-serve] [depacketize packetize smooth health pace udp-send]"
        ),
        ("\(tree), standby: true", "tree-receive reorder depacketize health channel-serve"),
        (
            "source: ['a.ts', 'b.mp4'], loop: true",
            "demux transcode packetize smooth health pace depacketize channel-serve"
        ),
        (
            "source: 'a.ts', to: 'rtp://127.0.0.1:6000', http: false",
            "demux transcode packetize smooth health pace udp-send"
        ),
        (
            "source: 'rtsp://127.0.0.1/a', tree: true",
            "demux transcode packetize health pace tee [depacketize channel-serve] [smooth pace tree-send]"
        ),
        (
            "\(group), to: 'udp://127.0.0.1:6000', smoothing: '700ms', http: false",
            "multicast-receive jitter depacketize depacketize packetize smooth health pace udp-send"
        ),
        (
            "source: 'a.mp4', to: 'udp://127.0.0.1:6000', smoothing: '1s', 'mux-rate': '4M', http: false",
            "demux transcode packetize smooth depacketize packetize health pace udp-send"
        ),
        (
            "pipeline: 'demux input=a.ts ! packetize ! pace ! depacketize ! channel-serve'",
            "demux packetize pace depacketize channel-serve"
        ),
    ]

    @Test(arguments: layouts)
    func `outputs share their stages as far as they are equal`(settings: String, expected: String) throws {
        #expect(names(try plan(settings).pipeline.stages) == expected)
    }

    @Test func `only a channel that feeds nothing but HTTP reads in batches, and never for long`() throws {
        func batch(_ more: String) throws -> String? {
            argument("batch", of: "multicast-receive", in: try plan(ChannelComposerTests.group + more))
        }
        #expect(try batch("") == "20ms")
        #expect(try batch(", latency: 50") == "5ms")
        #expect(try batch(", batch: 0") == "0")
        #expect(try batch(", to: 'rtp://127.0.0.1:6000'") == "0")
    }

    @Test func `a setting goes to the stages that have a use for it`() throws {
        let relay = try plan(
            ChannelComposerTests.group + ", to: 'rtp://127.0.0.1:6000', fec: 'rlc:10%', latency: 700")
        #expect(argument("fec", of: "udp-send", in: relay) == "rlc:10%")
        #expect(argument("fec", of: "multicast-receive", in: relay) == "auto")
        #expect(argument("latency", of: "reorder", in: relay) == "700")
        #expect(argument("stay", of: "multicast-receive", in: relay) == "true")
        let source = try plan(ChannelComposerTests.group + ", tree: 'show', children: 3")
        #expect(argument("children", of: "tree-send", in: source) == "3")
        #expect(argument("name", of: "tree-send", in: source) == "show")
        let file = try plan(
            "source: 'a.mp4', streams: 'v', record: { output: 'r/a', format: 'mkv' }, segment: 5, keep: '1d'")
        #expect(argument("streams", of: "demux", in: file) == "v")
        #expect(argument("streams", of: "record", in: file) == nil)
        #expect(argument("format", of: "record", in: file) == "mkv")
        #expect(argument("index", of: "record", in: file) == "r/a-index.csv")
    }

    @Test func `a server has the timeout of the stage, unless the channel has one`() throws {
        func timeout(_ settings: String) throws -> String? {
            argument(
                "timeout", of: "demux", in: try plan("source: 'http://127.0.0.1/radio.mp3', \(settings)"))
        }
        #expect(try timeout("") == nil && timeout("to: 'rtp://239.77.1.1:5004'") == nil)
        #expect(try timeout("timeout: 0") == "0" && timeout("timeout: 30") == "30")
    }
}
