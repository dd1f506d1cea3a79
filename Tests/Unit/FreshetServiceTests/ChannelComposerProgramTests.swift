import FreshetCore
import FreshetEngine
import Testing

@testable import FreshetService

/// Where `streams` goes in commands and channels.
@Suite struct ChannelComposerProgramTests {
    private func names(_ stages: [PlannedStage]) -> String {
        stages.flattened.map { $0.name + ($0.text(ifAny: "streams").isEmpty ? "" : "*") }
            .filter { $0 != "depacketize" && $0 != "health" }.joined(separator: " ")
    }

    private func stages(_ line: String) throws -> [PlannedStage] {
        let words = line.split(separator: " ").map(String.init)
        let pairs = words.dropFirst().map { $0.split(separator: "=", maxSplits: 1).map(String.init) }
        return try commandStages(words[0], pairs.map { ($0[0], $0[1]) })
    }

    @Test(arguments: [
        ("watch source=udp://239.1.1.1:5004 streams=p:2", "multicast-receive jitter program* stdout"),
        ("watch source=udp://239.1.1.1:5004 streams=all", "multicast-receive jitter stdout"),
        ("watch source=a.mkv streams=v:0", "demux* transcode packetize pace stdout"),
        (
            "record source=rtp://239.1.1.1:5004 output=a.ts secret=s streams=p:2",
            "multicast-receive reorder decrypt program* record"
        ),
        ("record source=rtp://239.1.1.1:5004 output=a.ts streams=v:0", "multicast-receive reorder record*"),
        (
            "record source=rtp://239.1.1.1:5004 output=a.ts streams=p:1 streams=p:2",
            "multicast-receive reorder record*"
        ),
        ("record source=a.ts output=b.ts streams=p:2", "demux* record"),
        ("record source=a.ts output=b.ts streams=a:1", "demux record*"),
        (
            "relay source=rist://239.1.1.1:5004 to=udp://239.1.1.2:5004 streams=p:2 ts-packets=4",
            "multicast-receive reorder program* packetize udp-send"
        ),
        (
            "relay source=udp://239.1.1.1:5004 to=rtp://239.1.1.2:5004 streams=p:2 transcode=all",
            "multicast-receive reorder program* transcode packetize smooth pace udp-send"
        ),
        (
            "relay source=freshet://192.0.2.1/a to=rtp://239.1.1.2:5004 streams=p:2",
            "tree-receive jitter program* packetize udp-send"
        ),
    ])
    func `a command selects once`(line: String, expected: String) throws {
        #expect(names(try stages(line)) == expected)
    }

    @Test(arguments: [
        ("record: 'a.ts'", "multicast-receive reorder program* tee channel-serve record"),
        (
            "to: 'rtp://239.1.1.2:5004'",
            "multicast-receive jitter program* tee channel-serve packetize udp-send"
        ),
        ("tree: true", "multicast-receive jitter program* tee channel-serve packetize tree-send"),
    ])
    func `every output of a channel gets the program`(output: String, expected: String) throws {
        #expect(
            names(try channelStages("{ source: 'rtp://239.1.1.1:5004', streams: 'p:2', \(output) }"))
                == expected)
    }

    @Test func `other specifiers are refused for a received stream`() {
        let hint = "takes one program of it, such as p:2, not "
        let command = #expect(throws: PipelineError.self) {
            try stages("watch source=udp://239.1.1.1:5004 streams=p:1 streams=p:2")
        }
        #expect(command?.message.hasSuffix(hint + "'p:1,p:2'") == true)
        let channel = #expect(throws: PipelineError.self) {
            try channelStages("{ source: 'udp://239.1.1.1:5004', streams: 'v:0' }")
        }
        #expect(channel?.message.hasSuffix(hint + "'v:0'") == true)
    }
}
