import FreshetCore
import FreshetEngine
import FreshetPipelines
import Testing

/// Named conditions, option sets and `else`, and the built-in files that use them.
@Suite struct PartLibraryTests {
    private func stages(_ text: String, _ given: KeyValuePairs<String, String> = [:]) throws -> String {
        let description = try PipelineFile.read(text, name: "own", file: "own.json5")
        return PipelineDiagram.text(try Pipeline(description, given: given.map { ($0, $1) }).stages)
    }

    @Test(arguments: [
        "stages: 'stats'", "stage: 'stats'", "outputs: ['stats']",
        "options: 'stream/smooth', stages: 'stats'",
    ])
    func `else stands beside any entry, and may have a condition itself`(entry: String) throws {
        let text = """
            { parameters: { a: { default: '' }, b: { default: '' } }, stages: ['demux input=a.ts ! packetize',
              { when: { a: 'given' }, \(entry), else: { when: 'b', include: 'stages/pace-with', else: 'health' } },
              'depacketize ! stdout'] }
            """
        #expect(try stages(text, ["a": "1", "b": "1"]).contains("packetize ! stats ! depacketize"))
        #expect(try stages(text, ["b": "1"]).contains("packetize ! pace ! depacketize"))
        #expect(try stages(text).contains("packetize ! health ! depacketize"))
    }

    @Test func `an else with each makes a branch for every value`() throws {
        let text = """
            { parameters: { out: { list: true } }, stages: ['demux input=a.ts',
              { outputs: [{ when: { out: '-' }, stages: 'stdout', else: { each: 'out', stages: 'file path=$out' } }] }] }
            """
        #expect(try stages(text, ["out": "a", "out": "b"]).hasSuffix("tee [ file path=a ] [ file path=b ]"))
    }

    @Test func `a named condition narrows a list, and takes a missing parameter for empty`() throws {
        let text = """
            { parameters: { to: { list: true } }, stages: ['demux input=a.ts ! packetize',
              { when: '@to-tree', stage: 'stats' }, { when: '@to-udp', stages: 'udp-send to=$to' }] }
            """
        #expect(
            try stages(text, ["to": "rtp://127.0.0.1:5004", "to": "udp://127.0.0.1:6000"])
                == "demux input=a.ts ! packetize ! udp-send to=udp://127.0.0.1:6000")
    }

    @Test func `a copy of a command can add a stage and an option, and change a default`() throws {
        let copy = try #require(EmbeddedPipelines.text(of: "send"))
            .replacing("\"health\",", with: "'health ! impair loss=$loss',")
            .replacing("summary:", with: "parameters: { loss: {}, duration: { default: 9 } }, summary:")
        let text = try stages(copy, ["input": "a.ts", "to": "rtp://127.0.0.1:5004", "loss": "2%"])
        #expect(text.contains(" duration=9 ") && text.contains("health ! impair loss=2% ! pace"))
        let error = #expect(throws: PipelineError.self) {
            try stages(copy, ["input": "a.ts", "to": "srt://127.0.0.1:9000", "loss": "0", "sign": "a.key"])
        }
        #expect(error?.message.hasPrefix("--sign cannot be used with") == true)
    }

    @Test(arguments: [
        (
            "{ when: '@to-tre', stages: 'stdout' }",
            "1:19: there is no condition '@to-tre'; did you mean @to-tree?"
        ),
        ("{ options: 'stream/paec' }", "there is no option set 'stream/paec'; did you mean stream/pace?"),
        ("{ options: 'stream/pace', outputs: [] }", "stand beside options, not 'outputs'"),
        ("{ stages: 'stdout', else: 'stats' }", "else needs a when beside it"),
        ("{ include: 'stages/filter', else: 'stats' }", "else needs a when beside it"),
    ])
    func `a mistake gets one sentence`(entry: String, expected: String) {
        let error = #expect(throws: PipelineError.self) { try stages("{ stages: \(entry) }") }
        #expect(error?.description.contains(expected) == true, "\(error?.description ?? "")")
    }

    @Test(arguments: EmbeddedPipelines.all.map(\.name))
    func `a command's file fits a screen, and its first comment has the stages that run`(name: String) throws
    {
        let text = try #require(EmbeddedPipelines.text(of: name))
        let description = try PipelineFile.read(text, name: name, file: "")
        #expect(text.count(where: \.isNewline) <= 40)
        let examples = text.matches(of: #/// freshet \w+ (.*)\n//   (.*)/#)
        #expect(!examples.isEmpty)
        for example in examples {
            let pieces = example.1.split(separator: " --").map { $0.split(separator: " ").map(String.init) }
            let operands = Array(zip(description.positionalNames, pieces[0]))
            let options = pieces.dropFirst().map { ($0[0], $0.dropFirst().first ?? "true") }
            let stages = try Pipeline(description, given: operands + options).stages
            #expect(stages.map(\.name).joined(separator: " ! ") == example.2)
        }
    }

    @Test func `every named condition is used, and tests options that exist`() throws {
        let commands = try EmbeddedPipelines.all.map { try PipelineFile.read($1, name: $0, file: "") }
        let pipelines = commands + [try PipelineFile.read(part: "channel/media", name: "channel")]
        let options = Set(pipelines.flatMap { $0.parameters.map(\.name) })
        func names(in condition: JSON5Value) -> [String] {
            if let name = condition.scalarText { return name.hasPrefix("@") ? [] : [name] }
            guard let members = condition.members else { return condition.items.flatMap(names) }
            return members.flatMap { ["not", "anyOf"].contains($0.name) ? names(in: $0.value) : [$0.name] }
        }
        let files = EmbeddedPipelines.all + EmbeddedPipelines.parts + EmbeddedPipelines.options
        let text = files.map(\.text).joined() + EmbeddedPipelines.conditions
        let words = text.split(separator: "\"" as Character)
        for condition in try #require(JSON5Parser.parse(EmbeddedPipelines.conditions, file: "").members) {
            #expect(options.isSuperset(of: names(in: condition.value)), "\(condition.name)")
            #expect(words.count { $0 == condition.name } > 1, "\(condition.name) is not used")
        }
    }
}
