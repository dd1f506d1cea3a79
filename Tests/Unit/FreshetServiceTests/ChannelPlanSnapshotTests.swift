import FreshetCore
import FreshetEngine
import FreshetPipelines
import TestSupport
import Testing

@testable import FreshetService

private let commands = Dictionary(
    uniqueKeysWithValues: EmbeddedPipelines.all.map {
        ($0.name, try? PipelineFile.read($0.text, name: $0.name, file: ""))
    })
private let registry = StageRegistry()

/// The stages of the command `name` with the `given` values.
func commandStages(_ name: String, _ given: [(name: String, text: String)]) throws -> [PlannedStage] {
    try Pipeline(try #require(commands[name] ?? nil), given: given, registry: registry).stages
}

/// The stages of a channel with `settings`, which are an object.
func channelStages(_ settings: String) throws -> [PlannedStage] {
    try configuration("{ channels: { a: \(settings) } }").channels[0].plan.pipeline.stages
}

/// Commands and channels resolve as `Tests/Support/Snapshots/stages.txt` says.
@Suite struct ChannelPlanSnapshotTests {
    private static let entries = ((try? Repository.text("Tests/Support/Snapshots/stages.txt")) ?? "")
        .split(separator: "\n\n").dropFirst().map { $0.split(separator: "\n").map(String.init) }

    private func stages(of line: String) throws -> [PlannedStage] {
        let words = line.split(separator: " ").map(String.init)
        if words[0] == "channel" { return try channelStages(words.dropFirst().joined(separator: " ")) }
        let pairs = words.dropFirst().map { $0.split(separator: "=", maxSplits: 1).map(String.init) }
        return try commandStages(words[0], pairs.map { ($0[0], $0[1]) })
    }

    /// A window of 0 gives the stages that there were before smoothing.
    private func withoutSmoothing(_ line: String) -> String {
        if line.hasPrefix("send ") || line.hasPrefix("relay ") { return line + " smoothing=0" }
        return line.replacing("channel { source", with: "channel { smoothing: 0, source")
    }

    private func compare(_ stages: [PlannedStage], with released: [PlannedStage]) throws {
        // It passes the stream on unchanged.
        let stages = stages.filter { $0.name != "health" }
        try #require(stages.map(\.kind.descriptor.name) == released.map(\.kind.descriptor.name))
        for (stage, former) in zip(stages, released) {
            func value(_ parameter: StageParameter, of stage: PlannedStage) -> [String] {
                let texts = stage.argumentTexts.filter { $0.name == parameter.name }.map(\.text)
                return texts.isEmpty ? [parameter.defaultText ?? ""] : texts
            }
            let later = ["batch-max", "program", "fill-tracks", "subtitles"]
            for parameter in stage.kind.descriptor.parameters where !later.contains(parameter.name) {
                #expect(
                    value(parameter, of: stage) == value(parameter, of: former),
                    "\(parameter.name) of \(stage.kind.descriptor.name)")
            }
            try #require(stage.branches.count == former.branches.count)
            for (branch, other) in zip(stage.branches, former.branches) { try compare(branch, with: other) }
        }
    }

    @Test(arguments: [
        ("send input=a.mp4 to=rtp://239.77.1.1:5004 title=Lobby", "program", ["Lobby"]),
        ("send input=a.mp4 to=rtp://239.77.1.1:5004 title=Lobby filter=stats", "program", ["Lobby"]),
        ("send input=a.mp4 to=rtp://239.77.1.1:5004 title=Lobby announce=true", "default-title", ["Lobby"]),
        ("channel { source: 'a.mp4', title: 'A $b' }", "program", ["A $b"]),
        ("channel { source: 'rtp://239.77.1.1:5004', transcode: 'all', title: 'A' }", "program", ["A"]),
        ("send input=a.m3u to=rtp://239.77.1.1:5004 transcode=off", "fill-tracks", ["false"]),
        ("channel { source: 'a.m3u', transcode: 'off' }", "fill-tracks", ["false"]),
        ("send input=a.mp4 to=rtp://239.77.1.1:5004", "subtitles", ["auto"]),
        ("channel { source: 'a.mp4', subtitles: 'b.srt' }", "subtitles", ["b.srt"]),
        ("channel { source: 'a.mp4', subtitles: false }", "subtitles", ["off"]),
        ("channel { source: 'a.mp4', subtitles: true }", "subtitles", ["auto"]),
        ("channel { source: 'a.mp4', transcode: 'all', 'subtitles-burn': 'de' }", "subtitles-burn", ["de"]),
        ("record source=a.mkv output=b.mkv", "subtitles", []),
    ])
    func `a title, transcode off and subtitles reach their stages`(
        line: String, name: String, expected: [String]
    )
        throws
    {
        let texts = try stages(of: line).flattened.flatMap(\.argumentTexts).filter { $0.name == name }.map(
            \.text)
        #expect(texts.filter { !$0.isEmpty } == expected)
    }

    @Test func `the snapshot is read`() { #expect(ChannelPlanSnapshotTests.entries.count > 100) }

    @Test(arguments: entries)
    func `the stages or the refusal are those of the snapshot`(entry: [String]) throws {
        guard entry[1].hasPrefix("refused: ") else {
            return try compare(
                try stages(of: withoutSmoothing(entry[0])), with: try Pipeline(text: entry[1]).stages)
        }
        let error = #expect(throws: PipelineError.self) { try stages(of: entry[0]) }
        #expect("refused: " + (error?.message ?? "") == entry[1])
    }

    @Test(
        arguments: [
            ([], "auto", ""), ([("fec", "on")], "on", ""), ([("fec", "rlc:10%")], "auto", "rlc:10%"),
            ([("receive-fec", "on"), ("fec", "rlc:10%")], "on", "rlc:10%"),
            ([("receive-fec", "off")], "off", ""),
        ] as [([(String, String)], String, String)])
    func `a relay decodes FEC, sends it, or does both`(
        options: [(String, String)], received: String, sent: String
    ) throws {
        let stages = try commandStages(
            "relay", [("source", "rtp://127.0.0.1:6000"), ("to", "rtp://239.1.1.1:5004")] + options)
        #expect(stages.first?.arguments.text("fec") == received)
        #expect(stages.last?.arguments.isGiven("fec") == !sent.isEmpty)
    }
}
