import FreshetCore
import Testing

@testable import FreshetEngine
@testable import FreshetService

@Suite struct ChannelDefinitionRetentionTests {
    private static let record = "record: '%05d.ts', segment: '10s'"

    private func channel(_ settings: String) throws -> ChannelDefinition {
        try configuration("{ channels: { a: { source: 'rtp://239.77.1.1:5004', \(settings) } } }").channels[0]
    }

    @Test(arguments: [
        ("\(record), keep: 7", "keep '7' needs a unit; write 7d"),
        ("\(record), keep: '6M'", "keep '6M' can be minutes or months"),
        ("\(record), keep: '1 M'", "can be minutes or months"),
        ("\(record), 'keep-size': 700", "keep-size '700' needs a unit; write 700GB"),
        ("rewind: '3600'", "rewind '3600' needs a unit"), ("\(record), rewind: '1M'", "rewind '1M'"),
        ("cache: 'c', keep: 30", "'30' needs a unit"), ("cache: 'c', 'cache-keep': 30", "'30' needs a unit"),
        ("\(record), cache: 'c', keep: '3s'", "write cache-keep"),
    ])
    func `a limit that can be misread refuses its channel`(settings: String, expected: String) throws {
        let refusal = try #require(try channel(settings).refusal)
        #expect(refusal.message.contains(expected) && refusal.location?.file == "s.json5", "\(refusal)")
    }

    @Test(
        arguments: [
            ("\(record), keep: '1h30M', 'keep-size': '700M'", nil, 5400), ("\(record), keep: 0", nil, 0),
            ("cache: 'c', keep: '3s'", 3, nil), ("\(record), cache: 'c', 'cache-keep': '3s'", 3, 0),
            ("\(record), cache: 'c', 'cache-keep': '3s', keep: '1:00:00'", 3, 3600),
            ("record: { output: '%05d.ts', segment: '10s', keep: '1min' }, cache: 'c', keep: '3s'", 3, 60),
        ] as [(String, Int64?, Int64?)])
    func `each limit reaches its own stage`(settings: String, cache: Int64?, recording: Int64?) throws {
        let definition = try channel(settings)
        let ages = [StageTraits.storesPackets, .records].map { traits in
            definition.plan.allStages.first { $0.has(traits) }?.arguments.duration("keep")
        }
        #expect(definition.refusal == nil && ages == [cache, recording].map { $0.map(Nanoseconds.seconds) })
    }

    @Test(arguments: [
        "\(record), 'cache-keep': '3s'", "keep: '3s'",
        "record: { output: '%05d.ts', segment: '10s', keep: '1min' }, keep: '3s'",
    ])
    func `the cache's limit does not pass to the recording when the cache is removed`(settings: String) {
        #expect(throws: PipelineError.self) { try channel(settings) }
    }
}
