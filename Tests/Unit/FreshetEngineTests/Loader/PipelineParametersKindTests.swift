import FreshetCore
import FreshetEngine
import Testing

/// A value of the wrong kind is refused.
@Suite struct PipelineParametersKindTests {
    private func problem(_ members: String, _ given: [(name: String, text: String)] = []) -> String? {
        do { _ = try Pipeline(PipelineFile.read("{ \(members) }", name: "p", file: "p"), given: given) } catch
        { return error.message }
        return nil
    }

    @Test func `no text parameter of any stage takes false or null`() {
        let sources = ["", "'demux input=a.ts',", "'demux input=a.ts ! packetize',"]
        for stage in StageRegistry().kinds.map(\.descriptor) {
            for parameter in stage.parameters where parameter.kind == .text && parameter.name != "loop" {
                for word in ["false", "null"] {
                    let entry = "{ stage: '\(stage.name)', '\(parameter.name)': \(word) }"
                    #expect(
                        sources.contains {
                            problem("stages: [\($0) \(entry)]")?.contains("must be text") == true
                        }, "\(entry)")
                }
            }
        }
    }

    @Test func `nor does it by a default, or by a binding of a part`() {
        let file = "parameters: { out: { default: false } }, stages: 'demux input=a.ts ! record output=$out'"
        #expect(problem(file)?.contains("output must be text") == true)
        #expect(problem(file, [("out", "false")]) == nil)
        let part = "stages: ['demux input=a.ts', { include: 'outputs/record', with: { output: false } }]"
        #expect(problem(part)?.contains("output must be text") == true)
    }

    @Test func `an empty secret-file is refused, and one that is left out is not`() {
        func file(_ value: String) -> String {
            "parameters: { s: { default: '' } }, "
                + "stages: 'demux input=a.ts ! packetize ! sign key-file=k secret-file=\(value) "
                + "! udp-send to=rtp://127.0.0.1:9'"
        }
        #expect(problem(file(""))?.contains("secret-file is empty") == true)
        #expect(problem(file("$s"), [("s", "")])?.contains("secret-file is empty") == true)
        #expect(problem(file("$s")) == nil)
    }
}
