import FreshetCore
import FreshetEngine
import FreshetPipelines
import Testing

@Suite struct PartExpansionTests {
    private func read(_ text: String) throws -> PipelineDescription {
        try PipelineFile.read(text, name: "own", file: "own.json5")
    }

    private func resolve(_ text: String, _ given: KeyValuePairs<String, String>) throws -> String {
        PipelineDiagram.text(try Pipeline(try read(text), given: given.map { ($0, $1) }).stages)
    }

    @Test func `a part brings its options, which can be renamed, fixed, left out and described differently`()
        throws
    {
        let text = """
            { parameters: { timeout: { default: 7, help: "own" } }, stages: [
              { include: "sources/media", with: { input: "$file", loop: "forever" }, without: ["format", "streams"] },
              "stdout" ] }
            """
        let description = try read(text)
        #expect(
            description.parameters.map(\.name) == [
                "file", "timeout", "reconnect", "live", "user-agent", "header", "input-options",
                "ca-file", "insecure",
            ])
        #expect(description.parameters[1].help == "own" && description.parameters[1].kind == .seconds)
        #expect(
            try resolve(text, ["file": "a$b.ts"])
                == "demux input=a$$b.ts loop=forever timeout=7 reconnect=false live=auto insecure=false ! stdout"
        )
    }

    @Test func `an option of two parts goes to those that can use it, and is refused if none can`() throws {
        let text = """
            { parameters: { to: { list: true } }, stages: [
              { include: "sources/any" }, "reorder", { include: "outputs/datagram", without: ["fec"] } ] }
            """
        let to = "rtp://127.0.0.1:6000"
        let unicast = try resolve(text, ["source": "rtp://127.0.0.1:5004", "to": to, "interface": "lo"])
        #expect(
            unicast.ranges(of: "interface=lo").count == 1
                && unicast.hasSuffix("udp-send to=\(to) interface=lo"))
        let group = try resolve(text, ["source": "rtp://239.77.1.1:5004", "to": to, "interface": "lo"])
        #expect(group.ranges(of: "interface=lo").count == 2)
        let error = #expect(throws: PipelineError.self) {
            try resolve(
                text, ["source": "rtp://127.0.0.1:5004", "to": "udp://127.0.0.1:6000", "history": "1s"])
        }
        #expect(
            error?.message
                == "own: --history needs a freshet:// URL as SOURCE or an rtp:// or rist:// URL as --to")
    }

    @Test(arguments: [
        (
            "{ include: 'stages/demxu' }",
            "own.json5:1:22: there is no part 'stages/demxu'; did you mean stages/demux?"
        ),
        (
            "{ include: 'sources/any', wiht: {} }",
            "only with, without, when, else and each stand beside include, not 'wiht'"
        ),
        ("{ include: 'sources/any', with: [] }", "with must be an object"),
        ("{ when: { a: { scheme: '@tcp' } }, stages: 'stdout' }", "a set of schemes is @rtp, "),
        ("[" + String(repeating: "{ include: 'sources/any' },", count: 200) + "]", "more than 1000 parts"),
    ])
    func `a mistake gets one sentence`(entry: String, expected: String) {
        let error = #expect(throws: PipelineError.self) {
            try read("{ stages: \(entry), parameters: { a: {} } }")
        }
        #expect(error?.description.contains(expected) == true, "\(error?.description ?? "")")
    }

    @Test func `every option of a command has help and a heading`() throws {
        for (name, text) in EmbeddedPipelines.all {
            let description = try PipelineFile.read(text, name: name, file: "")
            for parameter in description.parameters {
                let isPlaced =
                    description.details[parameter.name]?.group != nil
                    || description.positionalNames.contains(parameter.name)
                #expect(!parameter.help.isEmpty && isPlaced, "\(name) \(parameter.name)")
            }
        }
    }
}
