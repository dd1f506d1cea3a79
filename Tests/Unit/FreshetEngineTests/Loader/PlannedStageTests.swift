import FreshetCore
import FreshetNet
import Testing

@testable import FreshetEngine

private protocol Described: SendableMetatype {
    static var descriptor: StageDescriptor { get }
}

/// A stage from outside Freshet that has nothing but its descriptor.
private struct Outside<Kind: Described>: Stage {
    static var descriptor: StageDescriptor { Kind.descriptor }

    init(arguments: StageArguments) {}

    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        arguments.has("last") ? .none : descriptor.gives
    }

    func process(_ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext) {}
}

private func described(_ name: String, gives: PortKinds, _ parameters: [String: StageParameter.Traits])
    -> StageDescriptor
{
    StageDescriptor(
        name: name, summary: "", takes: .transportStream, gives: gives,
        parameters: parameters.map { StageParameter($0.key, .text, default: "", "").declaring($0.value) },
        example: "")
}

private enum Sink: Described {
    static let descriptor = described(
        "sink", gives: .none, ["url": [], "key-file": [], "tls-certificate": []])
}

private enum Local: Described {
    static let descriptor = described("local", gives: .none, ["path": .destination, "port": .tcpPort])
        .declaring(.localOutput)
}

private enum Tap: Described {
    static let descriptor = described(
        "tap", gives: .transportStream, ["server": [.destination, .changeable]])
}

private enum Released: Described {
    static let descriptor = described("released", gives: .transportStream, ["to": []])
}

private enum Filter: Described {
    static let descriptor = described(
        "filter", gives: .transportStream,
        ["level": .changeable, "pass": [], "word": .secret, "words": .secretFile, "last": []])
}

@Suite struct PlannedStageTests {
    private static let registry = {
        var registry = StageRegistry()
        registry.add(StageKind(Outside<Sink>.self))
        registry.add(StageKind(Outside<Local>.self))
        registry.add(StageKind(Outside<Tap>.self))
        registry.add(StageKind(Outside<Released>.self))
        registry.add(StageKind(Outside<Filter>.self))
        return registry
    }()

    private func pipeline(_ stages: String, decrypt: String = "") throws(PipelineError) -> Pipeline {
        try Pipeline(
            text: "udp-receive url=rtp://127.0.0.1:5004 ! decrypt \(decrypt) ! depacketize ! \(stages)",
            registry: Self.registry)
    }

    @Test(arguments: [
        ("sink url=tcp://192.0.2.7:9", true), ("filter last=1", true), ("tap server=a ! stdout", true),
        ("released to=a ! stdout", true), ("tee [ stdout ] [ sink ]", true), ("filter ! local path=a", false),
    ])
    func `whatever may send to the network is refused a decrypted stream`(stages: String, isRefused: Bool)
        throws
    {
        let result = Result { try pipeline(stages, decrypt: "secret-file=a") }
        #expect("\(result)".contains("would get it unencrypted") == isRefused)
        _ = try pipeline(stages, decrypt: "secret-file=a plain=true")
    }

    @Test func `outputs are supervised and reported by their declarations`() throws {
        let supervision = Supervision(
            try pipeline("filter ! tap server=a:1 ! tee [ sink ] [ local path=b ] [ sink ]"))
        #expect(
            supervision.reports.map { "\($0.id) \($0.target)" } == ["tap a:1", "sink ", "local b", "sink-2 "])
        #expect(
            supervision.channelStages.filter { $0.health != nil }.map(\.planned.name) == [
                "tap", "sink", "local", "sink",
            ])
    }

    @Test func `a reload reaches the filter of a kept output, and never starts a second one`() throws {
        func stages(_ before: String, level: Int, outputs: String) throws -> [ChannelStage] {
            let text = """
                { parameters: { f: {} }, stages: ["udp-receive url=rtp://127.0.0.1:5004 ! \(before) ! depacketize",
                  { filter: "$f" }, "tee \(outputs)"] }
                """
            let description = try PipelineFile.read(text, name: "p", file: "p")
            return Supervision(
                try Pipeline(description, given: [("f", "filter level=\(level)")], registry: Self.registry)
            )
            .channelStages
        }
        let running = try stages("jitter", level: 1, outputs: "[ sink ]")
        let changes = StageChanges(from: running, to: try stages("reorder", level: 2, outputs: "[ sink ]"))
        #expect(
            changes?.changedArguments.map { $0.arguments.text("level") } == ["2"]
                && changes?.added.isEmpty == true)
        #expect(
            StageChanges(from: running, to: try stages("reorder", level: 1, outputs: "[ sink ] [ local ]"))
                == nil)
        #expect(
            StageChanges(from: running, to: try stages("jitter", level: 1, outputs: "[ sink ] [ local ]"))
                != nil)
    }

    @Test func `warnings follow declarations, and not the names of parameters`() throws {
        var warnings = PipelineWarnings()
        let outputs =
            "[ local port=9000 ] [ http-serve listen=http://127.0.0.1:9000 ] [ sink key-file=a tls-certificate=b ]"
        warnings.add(try pipeline("filter words=missing ! tee \(outputs)"), of: "p")
        #expect(
            warnings.lines == [
                "p: its HTTP server needs port 9000, which the local of p has",
                "p: cannot read missing: No such file or directory",
            ])
    }

    @Test func `a declared secret is masked in drawings and in messages`() throws {
        let planned = try pipeline("filter word=outside-word ! stdout")
        #expect(PipelineDiagram.draw(planned, masksSecrets: true).contains("outside-word") == false)
        #expect(SafeText.line("the server refuses outside-word") == "the server refuses ***")
    }

    @Test(arguments: [
        ("filter level=2 pass=1", "a", true), ("filter pass=1", "a", true),
        ("filter level=1 pass=2", "a", false),
        ("filter level=1 pass=1", "b", false), ("filter level=1 pass=1 ! health", "a", false),
    ])
    func `only changeable parameters change without a restart`(
        filter: String, server: String, continues: Bool
    ) throws {
        let running = try pipeline("tee [ filter level=1 pass=1 ! tap server=a ! stdout ]")
        let next = try pipeline("tee [ \(filter) ! tap server=\(server) ! stdout ]")
        #expect(next.stages.canContinue(running.stages) == continues)
    }
}
