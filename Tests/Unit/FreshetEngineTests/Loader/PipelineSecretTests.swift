import FreshetCore
import FreshetEngine
import Testing

@Suite struct PipelineSecretTests {
    private let stages =
        "demux input=a.ts ! packetize ! sign key-file=k secret-file=%@ ! udp-send to=rtp://192.0.2.1:5004"

    @Test(arguments: ["", "''"])
    func `a secret-file that is written empty is refused`(value: String) {
        let error = #expect(throws: PipelineError.self) {
            try Pipeline(text: stages.replacing("%@", with: value))
        }
        #expect(error?.message == "sign: secret-file is empty; give it a value or leave it out")
    }

    @Test func `a parameter that is not given means no secret`() throws {
        let text =
            "{ parameters: { secret: { default: '' } }, stages: '\(stages.replacing("%@", with: "$secret"))' }"
        let pipeline = try Pipeline(try PipelineFile.read(text, name: "p", file: "p"))
        #expect(pipeline.stages[2].argumentTexts.map(\.name) == ["key-file"])
    }
}
