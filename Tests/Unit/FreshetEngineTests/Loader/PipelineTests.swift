import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetPipelines
import Glibc
import TestSupport
import Testing

/// A source of numbered packets, for tests.
struct CountingSource: Stage, ~Copyable {
    private let count: Int
    private var given = 0

    init(arguments: StageArguments) throws(StageError) { count = arguments.integer("count") ?? 0 }

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "test-count", summary: "numbers", takes: .none, gives: .bytes,
            parameters: [StageParameter("count", .integer(0...Int.max), default: "10", "how many packets")],
            example: "")
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while given < count && !output.isFull {
            guard var packet = context.allocate() else { return }
            var value = given
            withUnsafeBytes(of: &value) { packet.append($0.bytes) }
            given += 1
            output.append(packet)
        }
        if given == count { context.finishSource() }
    }
}

/// A sink that checks that packets come in order, none missing.
struct OrderSink: Stage, ~Copyable {
    private var expected = 0
    private let stallAt: Int

    init(arguments: StageArguments) throws(StageError) { stallAt = arguments.integer("fail-at") ?? -1 }

    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "test-order", summary: "checks order", takes: .bytes, gives: .none,
            parameters: [
                StageParameter("fail-at", .integer(0...Int.max), default: "", "fail at this packet")
            ],
            mayBlock: true, example: "")
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while let packet = input.popFirst() {
            let value = packet.unsafeBytes.loadUnaligned(as: Int.self)
            if value != expected { throw .failure("packet \(value) came where \(expected) was due") }
            if value == stallAt { throw .failure("told to fail at \(value)") }
            expected += 1
            context.counters.add(.packetsIn)
        }
    }
}

@Suite struct PipelineTests {
    private var registry: StageRegistry {
        var registry = StageRegistry()
        registry.add(StageKind(CountingSource.self))
        registry.add(StageKind(OrderSink.self))
        return registry
    }

    private func error(_ text: String) -> String {
        do {
            _ = try Pipeline(text: text, registry: registry)
            return "no error"
        } catch { return "\(error)" }
    }

    @Test func wrongPlugsNameBothStages() {
        #expect(
            error("test-count")
                == "pipeline:1:1: test-count gives bytes to nobody; end the line with a sink such as \(sinks)"
        )
        #expect(
            error("test-order").hasPrefix("pipeline:1:1: test-order takes bytes and cannot begin a pipeline"))
        #expect(
            error("test-count ! reorder ! test-order").hasPrefix(
                "pipeline:1:14: test-count gives bytes but reorder takes"))
        #expect(
            error("test-count ! test-order ! test-order")
                == "pipeline:1:27: test-order gives nothing, so nothing can follow it")
        #expect(
            error("test-count ! test-count ! test-order").hasPrefix(
                "pipeline:1:14: test-count gives bytes but test-count takes nothing"))
    }

    private var sinks: String {
        let sinks = ["record", "stdout", "udp-send", "multicast-send"].filter { registry[$0] != nil }
        return sinks.isEmpty ? "file" : sinks.joined(separator: ", ")
    }

    @Test func unknownNamesSuggestTheNearest() {
        #expect(
            error("test-cuont ! test-order")
                == "pipeline:1:1: there is no stage 'test-cuont'; did you mean test-count?")
        #expect(
            error("test-count cuont=3 ! test-order")
                == "pipeline:1:12: test-count has no parameter 'cuont'; did you mean count?")
        #expect(
            error("test-count count=x ! test-order")
                == "pipeline:1:12: test-count: count must be a whole number from 0, not 'x'")
        #expect(error("test-count count=1 count=2 ! test-order") == "pipeline:1:20: count is given twice")
        #expect(error("test-count ! tee") == "pipeline:1:14: tee needs branches: tee [ … ] [ … ]")
        #expect(error("test-count [ test-order ]") == "pipeline:1:1: only tee has branches, not test-count")
    }

    @Test func drawingShowsEveryStageAndBranch() throws {
        let pipeline = try Pipeline(
            text: "test-count count=5 ! tee [ test-order ] [ exec command='cat -' ! test-order ]",
            registry: registry)
        #expect(
            PipelineDiagram.draw(pipeline) == """
                test-count count=5 ! tee [ test-order ] [ exec command='cat -' ! test-order ]

                test-count  count=5
                  │ bytes
                tee
                  ├─ bytes
                  │  test-order
                  └─ bytes
                     exec  command='cat -'
                       │ transportStream|bytes
                     test-order
                """)
    }

    @Test(arguments: [
        "cat /dev/null", "sh -c 'cat /dev/null'", "it's.ts", #"say "a" ! b"#, "a$b.ts", "$$", #"x\y"#,
        #"a b\"#, "\t", "[",
    ])
    func `the drawing begins with a line that is the same pipeline again`(value: String) throws {
        let nodes = try PipelineText.stages(
            "test-count ! tee [ exec-sink command=$value ] [ test-order ]",
            at: SourceLocation(file: "p", line: 1, column: 1))
        let description = PipelineDescription(
            name: "p", parameters: [StageParameter("value", .text, default: nil, "")], stages: nodes)
        let pipeline = try Pipeline(description, given: [("value", value)], registry: registry)
        let drawing = PipelineDiagram.draw(pipeline)
        let line = try #require(drawing.split(separator: "\n").first)
        let again = try Pipeline(text: String(line), registry: registry)
        #expect(again.stages[1].branches[0][0].argumentTexts.map(\.text) == [value])
        #expect(PipelineDiagram.draw(again) == drawing)
    }

    /// The pipeline of a file with these `stages`.
    private func file(_ stages: String) throws -> Pipeline {
        let text = "{ parameters: { keep: { default: '' } }, stages: [ \(stages) ] }"
        return try Pipeline(try PipelineFile.read(text, name: "p", file: "p"), registry: registry)
    }

    @Test func `a branch without stages is left out, and nothing is no pipeline`() throws {
        let nothing = "{ choose: '$keep', from: { '': [], '*': 'test-order' } }"
        let branches = "branches: [[\(nothing)], 'test-order']"
        let pipeline = try file("'test-count', { stage: 'tee', policy: 'wait', \(branches) }")
        #expect(pipeline.stages[1].branches.map(\.count) == [1])
        #expect(throws: PipelineError.self) {
            try file("'test-count', { stage: 'tee', branches: [[\(nothing)]] }")
        }
        #expect(throws: PipelineError.self) { try file(nothing) }
    }

    @Test func `a choice may refuse its parameters, in words of its own`() throws {
        let choice = "{ choose: '$end', from: { none: { refuse: '$end is no end' }, '*': 'test-order' } }"
        let text = "{ parameters: { end: {} }, stages: ['test-count', \(choice)] }"
        let description = try PipelineFile.read(text, name: "a", file: "a.json5")
        #expect(try Pipeline(description, given: [("end", "any")], registry: registry).stages.count == 2)
        let error = #expect(throws: PipelineError.self) {
            try Pipeline(description, given: [("end", "none")], registry: registry)
        }
        #expect(error?.kind == .usage && error?.description == "none is no end")
    }

    @Test(arguments: [ThreadingMode.inline, .shared])
    func `a branch that keeps up gets all that comes at once`(mode: ThreadingMode) throws {
        let pipeline = try Pipeline(
            text: "test-count count=20000 ! tee [ test-order ] [ test-order ]", registry: registry)
        var options = EngineOptions()
        options.threads = mode
        let engine = try Engine(pipeline, options: options)
        try engine.run { _ in }
        let counts = engine.counters().filter { $0.name == "test-order" }.map { $0.counters[.packetsIn] }
        #expect(counts == [20000, 20000])
    }

    @Test(arguments: ThreadingMode.allCases) func everyPacketComesInOrder(_ mode: ThreadingMode) throws {
        let count = 50_000
        let pipeline = try Pipeline(text: "test-count count=\(count) ! test-order", registry: registry)
        var options = EngineOptions()
        options.threads = mode
        let engine = try Engine(pipeline, options: options)
        try engine.run { _ in }
        #expect(engine.counters().last { $0.name == "test-order" }?.counters[.packetsIn] == count)
    }

    @Test func aFileSourceHasAThreadOfItsOwnWhereSomethingKeepsTime() throws {
        let file = #filePath
        func threads(_ text: String) throws -> Int {
            try Engine(try Pipeline(text: text, registry: registry)).threadCount
        }
        #expect(try threads("demux input=\(file) ! packetize ! pace ! udp-send to=rtp://127.0.0.1:9") == 2)
        #expect(
            try threads("demux input=\(file) ! packetize ! pace mode=off ! udp-send to=rtp://127.0.0.1:9")
                == 1)
        #expect(try threads("demux input=- ! packetize ! udp-send to=rtp://127.0.0.1:9") == 2)
    }

    @Test func aFailingBranchLeavesItsSiblingAlone() throws {
        let pipeline = try Pipeline(
            text: "test-count count=20000 ! tee policy=wait [ test-order fail-at=100 ] [ test-order ]",
            registry: registry)
        let engine = try Engine(pipeline)
        #expect(throws: PipelineError.self) { try engine.run { _ in } }
        let counts = engine.counters().filter { $0.name == "test-order" }.map { $0.counters[.packetsIn] }
        #expect(counts.sorted() == [100, 20000])
        #expect(engine.failure?.message == "told to fail at 100")
        #expect(!engine.isStopRequested)
    }

    @Test func aFullBranchLosesItsOwnPacketsOnly() throws {
        // The program reads nothing, and runs until the test has seen a drop and removes the empty folder.
        let scratch = try Scratch()
        let command = "sh -c \"while test -e \(scratch.path); do sleep 0.05; done\""
        let pipeline = try Pipeline(
            text:
                "test-count count=20000 ! tee queue=8 policy=drop-oldest [ exec-sink command='\(command)' ] [ test-order ]",
            registry: registry)
        var options = EngineOptions()
        options.threads = .split
        let engine = try Engine(pipeline, options: options)
        func hasDropped() -> Bool {
            engine.counters().contains { $0.name == "tee" && $0.counters[.queueDrops] > 0 }
        }
        let deadline = MonotonicClock.now + .seconds(60)
        do {
            try engine.run { _ in if hasDropped() || MonotonicClock.now > deadline { rmdir(scratch.path) } }
        } catch { #expect("\(error)".contains("came where")) }
        #expect(hasDropped())
        #expect(!engine.isStopRequested)
    }

    @Test func everyEmbeddedPipelineCanBeChecked() throws {
        for (name, text) in EmbeddedPipelines.all {
            let description = try PipelineFile.read(text, name: name, file: name)
            #expect(!description.summary.isEmpty && !description.examples.isEmpty)
        }
    }

    @Test(arguments: ["watch", "record", "relay"])
    func queryOfTheSourceSetsTheLatencyUnlessItIsGiven(command: String) throws {
        let pipeline = try embedded(command)
        func latency(_ given: [(name: String, text: String)]) throws -> String? {
            let given = given + outputs(of: command)
            let stages = try PipelineParameters(of: pipeline, given: given).resolvedStages()
            let texts = stages.flatMap(\.arguments).filter { $0.name == "latency" }.map(\.text)
            // All stages are told the same.
            #expect(Set(texts).count == 1)
            return texts.first
        }
        let source = "rtp://239.77.1.1:5004?interface=lo&latency=750"
        #expect(try latency([("source", source)]) == "750")
        #expect(try latency([("source", source), ("latency", "90ms")]) == "90ms")
        #expect(try latency([("source", "rtp://239.77.1.1:5004")]) == "200ms")
        #expect(throws: PipelineError.self) {
            try latency([("source", "rtp://239.77.1.1:5004?latency=soon")])
        }
    }

    @Test(arguments: ["watch", "record", "relay"])
    func theLatencyOfATreeMayBeLeftToIt(command: String) throws {
        var given = outputs(of: command)
        given += [(name: "source", text: "freshet://127.0.0.1:7400/show"), (name: "latency", text: "auto")]
        let pipeline = try Pipeline(try embedded(command), given: given)
        #expect(pipeline.stages[0].kind.descriptor.name == "tree-receive")
    }

    /// What `command` must be given beside its source.
    private func outputs(of command: String) -> [(name: String, text: String)] {
        ["record": [("output", "show.ts")], "relay": [("to", "rtp://239.77.2.2:5004")]][command] ?? []
    }

    private func embedded(_ name: String) throws -> PipelineDescription {
        let text = try #require(EmbeddedPipelines.text(of: name))
        return try PipelineFile.read(text, name: name, file: name)
    }
}
