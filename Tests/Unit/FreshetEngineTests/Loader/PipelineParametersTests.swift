import FreshetCore
import FreshetEngine
import FreshetPipelines
import Testing

/// The options of the four ready-made pipelines, with every kind of source and destination.
@Suite struct PipelineParametersTests {
    private static let places = [
        "GROUP": "rtp://239.77.1.1:5004", "HOST": "rtp://127.0.0.1:5004", "RIST": "rist://127.0.0.1:5004",
        "UDP": "udp://127.0.0.1:5000", "TREE": "freshet://127.0.0.1:7400/show",
        "WEB": "http://127.0.0.1:8080",
    ]

    /// Read once: the tests make thousands of pipelines.
    private static let descriptions = EmbeddedPipelines.all.map { file in
        (name: file.name, read: Result { try PipelineFile.read(file.text, name: file.name, file: file.name) })
    }

    private static func description(_ command: String) throws -> PipelineDescription {
        try #require(descriptions.first { $0.name == command }).read.get()
    }

    /// The pipeline of "COMMAND name=value …".
    private func pipeline(_ line: String, _ more: (name: String, text: String)...) throws -> Pipeline {
        let words = line.split(separator: " ").map(String.init)
        let given = words.dropFirst().map { word in
            let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(
                String.init)
            return (name: parts[0], text: PipelineParametersTests.places[parts[1]] ?? parts[1])
        }
        return try Pipeline(try PipelineParametersTests.description(words[0]), given: given + more)
    }

    private func flat(_ stages: [PlannedStage]) -> [PlannedStage] {
        stages.flatMap { [$0] + $0.branches.flatMap(flat) }
    }

    private func texts(_ pipeline: Pipeline, _ stage: String, _ name: String) -> [String] {
        flat(pipeline.stages).filter { $0.kind.descriptor.name == stage }.flatMap(\.argumentTexts)
            .filter { $0.name == name }.map(\.text)
    }

    private static let commands: [String] = {
        let sources = ["GROUP", "HOST", "RIST", "UDP", "TREE", "a.ts", "WEB"]
        let ends = [
            "watch": ["", "play=true", "out=a.mkv", "out=UDP", "out=WEB"], "record": ["output=b.ts"],
            "relay": ["to=GROUP", "to=UDP"],
        ]
        return ["to=GROUP", "to=RIST", "to=UDP", "to=TREE", "name=x", "name=x to=GROUP", "to=TREE to=GROUP"]
            .flatMap { ["send input=a.ts \($0)", "send input=a.ts pace=off \($0)"] } + ["relay source=TREE"]
            + ends.flatMap { command, ends in
                sources.flatMap { source in ends.map { "\(command) source=\(source) \($0)" } }
            }
    }()

    @Test(arguments: commands) func `every option changes the pipeline or is refused`(line: String) throws {
        let plain = PipelineDiagram.draw(try pipeline(line))
        let description = try PipelineParametersTests.description(String(line.prefix { $0 != " " }))
        for parameter in description.parameters where !line.contains(" \(parameter.name)=") {
            let value =
                switch parameter.kind {
                case .flag: "true"
                case .choice(let words): words.last { $0 != parameter.defaultText && $0 != "off" } ?? "off"
                default: "3"
                }
            do {
                let changed = PipelineDiagram.draw(try pipeline(line, (parameter.name, value)))
                #expect(changed != plain, "--\(parameter.name) \(value) is ignored")
            } catch let error as PipelineError {
                #expect(error.kind == .usage && error.message.contains("--\(parameter.name)"), "\(error)")
            }
        }
    }

    @Test(arguments: [
        ("send input=a name=x fec=rlc:10%", "--fec needs an rtp:// or rist:// URL as --to"),
        ("send input=a to=TREE stripes=2", "--stripes needs --name"),
        ("send input=a to=GROUP pace=off speed=2", "--speed needs --pace pcr"),
        ("send input=a name=x token=", "--token is empty"),
        ("send input=a to=GROUP to=239.1.1.1:5004", "--to '239.1.1.1:5004' must begin with"),
        ("send input=a", "send needs --to URL or --name NAME"),
        ("watch source=UDP fec=on", "--fec needs"), ("watch source=HOST repair=digest", "multicast group"),
        ("watch source=TREE repair=off", "always retransmits"),
        ("watch source=TREE no-forward=true children=2", "--children cannot be used with --no-forward"),
        ("watch source=a.ts out=:8080", "has no scheme"), ("watch source=a.ts out=", "--out is empty"),
        ("record source=a.ts output=239.1.1.1:5004", "is an address"),
        ("relay source=GROUP to=udp://127.0.0.1:5000?pkt_size=188", "unchanged"),
    ])
    func `what cannot be honoured is refused by name`(line: String, words: String) {
        let error = #expect(throws: PipelineError.self) { try pipeline(line) }
        #expect(error?.message.contains(words) == true, "\(error?.message ?? "")")
    }

    @Test(arguments: [
        "record source=UDP output=a.ts fec=off repair=off", "watch source=a.ts fec=auto repair=auto",
        "send input=a to=UDP fec=off history=0", "send input=a to=GROUP name= interface= parity=false",
        "watch source=TREE no-forward=true children=0",
        "relay source=GROUP to=rtp://127.0.0.1:9?pkt_size=1316",
    ])
    func `an option that asks for nothing is accepted anywhere`(line: String) throws {
        #expect(try pipeline(line).stages.count > 1)
    }

    @Test func `trees and addresses are sent to together`() throws {
        let both = try pipeline("send input=a to=GROUP to=TREE to=UDP name=x")
        #expect(texts(both, "tree-send", "coordinator") == ["freshet://127.0.0.1:7400/show"])
        #expect(texts(both, "tree-send", "name") == ["x"])
        #expect(texts(both, "udp-send", "to") == ["rtp://239.77.1.1:5004,udp://127.0.0.1:5000"])
    }

    @Test(arguments: [
        "take -", "a ! b.ts", "$out.ts", "${x}$$", "*", "a|b", "it's \"so\".ts", "a,b.ts", "true x",
        "x rtp://y",
        "take-12:30", "./:8080", "[ a ]", "a\\", "name= to=", "given", "absent",
    ])
    func `a file's name is only a name`(name: String) throws {
        let watch = try pipeline("watch", ("source", name), ("out", name))
        #expect(texts(watch, "demux", "input") == [name] && texts(watch, "record", "output") == [name])
        let send = try pipeline("send to=GROUP", ("input", name), ("name", name))
        #expect(texts(send, "demux", "input") == [name] && texts(send, "tree-send", "name") == [name])
    }

    @Test func `a pasted URL's scheme and options reach the stages`() throws {
        let send = try pipeline(
            "send input=HTTP://h/A.ts to=UDP://127.0.0.1:9?pkt_size=376 to=udp://h:9?pkt_size=1316")
        #expect(
            texts(send, "demux", "input") == ["http://h/A.ts"] && texts(send, "packetize", "payload") == ["2"]
        )
        let record = try pipeline("record source=Rist://@:5004?buffer=700&timeout=2000000 output=a.ts")
        #expect(texts(record, "reorder", "latency") == ["700"])
        #expect(texts(record, "multicast-receive", "timeout") == ["2000000us"])
    }
}
