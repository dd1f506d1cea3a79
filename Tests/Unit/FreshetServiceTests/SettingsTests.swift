import FreshetCore
import FreshetEngine
import TestSupport
import Testing

@testable import FreshetService

/// `false`, `true` and `null` are never taken for a name.
@Suite struct SettingsTests {
    private static let channels = [
        "source: 'a.ts'", "source: 'http://a.test/', to: 'rtp://239.1.1.1:5004', tree: true, record: 'b.ts'",
        "source: 'rtp://239.1.1.1:5004'", "source: 'freshet://127.0.0.1:9/a'", "source: 'publish'",
    ]

    private func channel(_ members: String) throws(PipelineError) -> ChannelDefinition {
        try configuration("{ publish: { srt: 8890 }, channels: { a: { \(members) } } }").channels[0]
    }

    /// The values of `channel` that are names, paths, commands or keys.
    private func texts(of channel: ChannelDefinition) -> [String?] {
        let arguments = channel.plan.allStages.flatMap { stage in
            stage.argumentTexts.filter {
                stage.kind.descriptor.parameter($0.name)?.kind == .text && $0.name != "loop"
            }.map(\.text)
        }
        let labels = ChannelLabels.names.map { channel.plan.labels[$0.setting] }
        return [channel.title, channel.hook, channel.publishKey, channel.srtPassphrase] + arguments + labels
    }

    @Test(arguments: channels) func `every setting of a channel and of its recording`(base: String) throws {
        let names = try channel("source: 'a.ts'").settingNames + ChannelForm.settingNames
        #expect(names.count > 80)
        for word in ["false", "true", "null"] {
            let members =
                names.map { "'\($0)': \(word)" } + ["to: [\(word)]", "record: { output: \(word) }"]
                + ChannelForm.recordingNames.map { "record: { output: 'b.ts', '\($0)': \(word) }" }
            for member in members {
                guard let read = try? channel("\(base), \(member)") else { continue }
                #expect(!texts(of: read).contains(word), "\(member)")
            }
        }
    }

    @Test(arguments: ChannelOptions.optionalParts) func `false and null turn a part off`(name: String) throws
    {
        let plain = try channel("source: 'a.ts'")
        for word in ["false", "null"] {
            #expect(try channel("source: 'a.ts', \(name): \(word)").runsLike(plain))
        }
        #expect(throws: PipelineError.self) { try channel("source: 'a.ts', \(name): 0") }
    }

    /// The names are those that the source asks for, so a new setting is tried too.
    @Test(arguments: [
        ("ServiceConfiguration", "#"), ("HTTPSettings", "#"), ("SiteSettings", "#"),
        ("ServiceConfiguration", "api: { # }"),
        ("HTTPSettings", "tls: { # }"), ("PublishSettings", "publish: { # }"),
        ("SRTOptions+Settings", "publish: { srt: 1, # }"),
        ("SiteSettings", "sites: { a: { subnets: '10.0.0.0/8', # } }"),
        ("GroupProxy", "udpxy: { groups: '239.1.1.1', # }"),
    ])
    func `every setting of the service refuses false, unless that turns it off`(file: String, form: String)
        throws
    {
        let source = try Repository.text("Sources/FreshetService/Configuration/\(file).swift")
        let names = source.matches(of: #/(?:settings|service)\.\w+\(\s*"([a-z-]+)"/#).map(\.1)
        #expect(!names.isEmpty)
        for name in names where !["state-file", "peers"].contains(name) {
            #expect(throws: PipelineError.self, "\(name)") {
                try configuration("{ \(form.replacing("#", with: "'\(name)': false")) }")
            }
        }
    }

    @Test func `a pipeline's parameter takes a boolean only for a flag`() throws {
        let pipeline =
            "{ parameters: { out: {}, loop: { default: '' } }, "
            + "stages: 'demux input=a.ts loop=$loop ! record output=$out' }"
        func read(_ members: String) throws {
            _ = try ServiceConfiguration(path: "s") {
                $0 == "p" ? pipeline : "{ channels: { a: { pipeline: 'p', \(members) } } }"
            }
        }
        try read("out: 'false', loop: true")
        #expect(throws: PipelineError.self) { try read("out: false") }
    }

    @Test func `0 is no name of a tree or an announcement`() throws {
        let base = "source: 'a.ts', to: 'rtp://239.1.1.1:5004'"
        #expect(try channel(base + ", tree: 0, announce: 0").runsLike(channel(base)))
    }
}
