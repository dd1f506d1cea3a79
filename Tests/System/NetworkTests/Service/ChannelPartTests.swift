import TestSupport
import Testing

@testable import FreshetService

/// Every setting of a channel changes during a show.
@Suite(.timeLimit(.minutes(15)), .rerunAfterStall)
struct ChannelPartTests {
    /// Settings that change in one reload; "" removes one.
    private typealias Step = [String: String]

    /// For each source, the changes that it must not notice, and then those that it uses.
    private static let steps: [Show.Source: (outputs: [Step], source: [Step])] = [
        .publisher: (
            [
                ["clients": "50"], ["http-buffer": "'4MiB'"], ["http-buffer": "'512KiB'"], ["peers": "true"],
                ["restart": "'never'"], ["hook": "'true'"],
                ["srt-passphrase": "'long-enough-secret'"],
                ["logo": "'l'", "group": "'g'", "number": "1", "tvg-id": "'i'", "tvg-name": "'n'"],
                ["rewind": "'1h'"], ["rewind-from": "'2020-01-01T00:00:00Z'"], ["rewind": "'2h'"],
                ["rewind": "", "rewind-from": ""],
                ["backup": "'$clip'", "backup-after": "'20s'"], ["backup-after": "'30s'"],
                ["backup": "'$dir/missing'"], ["backup": "", "backup-after": ""],
                ["renditions": "['64p:30k', '48p:20k']"], ["to": "['$sink', '$other']"], ["renditions": ""],
                ["http": "false", "peers": ""], ["http": ""], ["to": "", "interface": ""],
                ["tree": "", "listen": ""],
                ["tree": "'show'", "listen": "'$listen'"], ["publish-key": "'second'"],
            ],
            [
                ["timeout": "20"], ["filter": "'exec command=cat'"], ["transcode": "'all'"],
                ["video-rate": "'200k'", "audio-rate": "'64k'", "size": "'64p'"],
                ["subtitles": "'off'", "subtitles-burn": "'de'"],
            ]
        ),
        .group: (
            [
                ["record": ""], ["record": "'$dir/rec/%05d.ts'"], ["duration": "900"], ["segment": "600"],
                ["index": "'$dir/index.csv'"], ["keep": "'1h'"], ["keep-size": "'1GB'"],
                ["segment-align": "true"],
                ["rewind": "'1h'"], ["rewind-from": "'2020-01-01T00:00:00Z'"], ["rewind-from": ""],
                ["ttl": "2"], ["sdp": "'$dir/a.sdp'"], ["fec": "'rlc:10%'"], ["history": "2000"],
                ["mux-rate": "'600k'"], ["ts-packets": "5"], ["smoothing": "300"], ["smoothing": ""],
                ["sign": "'$key'", "sdp": "", "mux-rate": ""], ["on-demand": "true"],
            ],
            [
                ["latency": "600"], ["batch": "2", "repair": "'off'", "congestion": "'off'"],
                ["stay": "false"], ["interface": "'127.0.0.1'"], ["streams": "'p:1'"],
                ["filter": "'exec command=cat'"],
            ]
        ),
        .server: (
            [
                ["token": "'fixed'"], ["access": "'token'"], ["access": ""], ["require-token": "true"],
                ["token": "", "token-file": "'$dir/token'"], ["children": "3"],
                ["stripes": "2"], ["parity": "true"], ["island": "'rtp://239.77.200.1:5004'"],
                ["wait-viewers": "1"], ["tree": "", "name": "'show'"], ["listen": "'$tcp1'"],
            ],
            [
                [
                    "user-agent": "'a'", "header": "'X: y'", "input-options": "'rw_timeout=9000000'",
                    "live": "'on'", "reconnect": "false",
                ], ["ca-file": "'$ca'"], ["ca-file": "", "insecure": "true"],
            ]
        ),
        .tree: (
            [],
            [
                ["multicast": "'off'", "uplink": "'10M'", "site": "'s'"],
                ["multicast": "", "bridge": "true", "quality": "'auto'", "fallback": "'$other'"],
                [
                    "uplink": "", "no-forward": "true", "standby": "false", "quality": "", "fallback": "",
                    "bridge": "",
                ],
                ["heal": "true", "heal-for": "5", "from": "'-1s'", "transport": "'udp'"],
                [
                    "source": "'$encrypted'", "secret": "'$secret'", "plain": "true", "tree": "",
                    "listen": "", "from": "", "heal": "", "heal-for": "",
                ],
            ]
        ),
        .file: (
            [
                ["cache": "'$dir/cache'"], ["cache-size": "'100M'"], ["serve": "'$tcp1'"],
                ["serve-rate": "'9M'"], ["linger": "1"], ["cache-keep": "'1h'"],
                [
                    "cache": "", "cache-keep": "", "cache-size": "", "serve": "", "serve-rate": "",
                    "linger": "",
                ],
                ["announce": "true"], ["title": "'Talk'"], ["announce": ""],
                ["backup": "'$clip'", "backup-after": "'20s'"], ["backup": "", "backup-after": ""],
            ],
            [
                ["source": "['$clip', '$clip']", "loop": "false"],
                ["format": "'mp4'", "source": "'$clip'", "loop": "true", "speed": "1.1", "pace": "'pcr'"],
                ["sign": "'$key'", "encrypt": "'$secret'"],
                Dictionary(
                    uniqueKeysWithValues: [
                        "source", "format", "loop", "speed", "pace", "to", "record", "tree", "listen",
                        "interface", "sign", "encrypt",
                    ].map { ($0, "") } + [
                        (
                            "pipeline",
                            "'demux input=$clip loop=true ! packetize ! pace ! depacketize ! channel-serve'"
                        )
                    ]),
            ]
        ),
    ]

    @Test func `every setting has a part, and is changed here`() throws {
        let channel = try ServiceConfiguration(path: "s") { _ in "{ channels: { a: 'a.ts' } }" }.channels[0]
        let names = Set(channel.settingNames + ChannelForm.settingNames)
        #expect(names.symmetricDifference(ChannelPart.bySetting.keys) == [])
        #expect(names.subtracting(Self.steps.values.flatMap { $0.outputs + $0.source }.flatMap(\.keys)) == [])
    }

    @Test(arguments: Show.Source.allCases)
    func `a change costs no packet of the parts that it does not name, and ends no viewer`(
        source: Show.Source
    ) async throws {
        let show = try await Show(source)
        let steps = try #require(Self.steps[source])
        for (step, isOfSource) in steps.outputs.map({ ($0, false) }) + steps.source.map({ ($0, true) }) {
            let parts = Set(try step.keys.flatMap { try #require(ChannelPart.bySetting[$0]) })
            try await show.change(step, interrupted: isOfSource ? parts : parts.subtracting([.source]))
        }
        try await show.end()
    }
}
