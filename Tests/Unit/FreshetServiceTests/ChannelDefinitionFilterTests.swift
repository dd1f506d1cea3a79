import FreshetCore
import FreshetEngine
import TestSupport
import Testing

@testable import FreshetService

@Suite struct ChannelDefinitionFilterTests {
    private static let outputs = "to: ['rtp://127.0.0.1:6000', 'srt://127.0.0.1:6010'], record: 'a.ts'"

    /// The outputs of `line` that get the stream without a filter.
    private func unfiltered(_ line: [PlannedStage]) -> [String] {
        line.prefix { !$0.isInFilter }.flatMap {
            ($0.role.isOutput ? [$0.name] : []) + $0.branches.flatMap(unfiltered)
        }
    }

    @Test(
        arguments: [
            "a.mp4", "rtp://239.77.1.1:5004", "udp://127.0.0.1:5004", "freshet://127.0.0.1:7400/a",
            "rtsp://127.0.0.1/",
        ],
        [
            "record: 'a.ts'", outputs, outputs + ", backup: 'b.mp4'",
            outputs + ", transcode: 'all', renditions: '90p:90k'",
            "tree: true, sign: 'a.key'", "to: 'udp://127.0.0.1:6000', 'mux-rate': '4M'",
        ])
    func `every output gets the stream through one filter`(source: String, settings: String) throws {
        let stages = try channelStages(
            "{ source: '\(source)', filter: ['exec command=cat', 'stats ! health'], \(settings) }")
        #expect(stages.flattened.filter(\.isInFilter).map(\.name) == ["exec", "stats", "health"])
        #expect(unfiltered(stages) == [])
    }

    @Test(arguments: ["nothing", "stdout", "packetize", "exec", "exec command=\\'", "pace speed=x"])
    func `a filter that does not fit is refused at its setting`(filter: String) {
        let error = #expect(throws: PipelineError.self) {
            try configuration("{ channels: { a: { source: 'a.ts',\n filter: '\(filter)' } } }")
        }
        #expect(
            error?.location?.line == 2 && error?.message.hasPrefix("channel a: filter: ") == true,
            "\(error as Any)")
    }

    @Test(arguments: ["rtp://239.77.1.1:5004", "freshet://127.0.0.1:7400/a"])
    func `the API treats a filter as it treats a pipeline`(source: String) throws {
        let scratch = try Scratch()
        let channel =
            "{ source: '\(source)', to: 'rtp://127.0.0.1:6000', filter: 'exec command=secret-program' }"
        let service = try Started(
            configuration(
                "{ api: { 'state-file': '\(scratch.file("state.json"))' }, channels: { a: \(channel) } }"))
        let refusal = "filter can start programs, so only the service file may set it"
        for filter in ["'health'", "['exec command=sh']"] {
            #expect(
                try service.send("put", "b", "{ source: '\(source)', filter: \(filter) }").hasSuffix(refusal))
            #expect(try service.send("patch", "a", "{ filter: \(filter) }").hasSuffix(refusal))
        }
        // The program would get a stream of the client's choice.
        #expect(try service.send("patch", "a", "{ source: 'rtp://239.77.1.2:5004' }").hasSuffix(refusal))
        #expect(service.shown("a").contains(#""filter":"***""#))
        for protection in ["{ access: 'token' }", "{ to: null }", "{ http: false }"] {
            #expect(try service.send("patch", "a", protection) == "", "\(protection)")
        }
    }
}
