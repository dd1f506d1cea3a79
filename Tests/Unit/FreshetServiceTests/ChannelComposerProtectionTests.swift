import FreshetCore
import FreshetEngine
import Testing

/// Every kind of source with every kind of output, as a command and as a channel.
@Suite struct ChannelComposerProtectionTests {
    private typealias Values = [(name: String, text: String)]

    private static let pin = "pin=" + String(repeating: "A", count: 43)
    private static let signer = "signer=11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"
    private static let sources = [
        "rtp://239.77.1.1:5004", "rtp://239.77.1.1:5004?\(signer)", "rist://127.0.0.1:5004?\(signer)",
        "udp://239.77.1.1:5004", "freshet://127.0.0.1:7400/a?\(pin)&\(signer)", "a.mp4",
        "https://127.0.0.1/a.m3u8",
        "srt://127.0.0.1:9100?mode=listener", "rtmp://127.0.0.1/live/in", "rtsp://127.0.0.1/camera",
    ]
    private static let group = ("to", "rtp://239.77.2.2:5004")
    private static let outputs: [Values] = [
        [], [group], [("to", "rist://127.0.0.1:6000")], [("to", "udp://127.0.0.1:6000")],
        [("to", "srt://127.0.0.1:9000")], [("to", "srt://127.0.0.1:9000?passphrase=c2VjcmV0c2VjcmV0MTI=")],
        [("to", "rtmp://127.0.0.1/live/key")], [("to", "rtmps://127.0.0.1/live/key")],
        [("to", "freshet://127.0.0.1:7400/b?\(pin)")], [("name", "b")], [("output", "a.ts")],
        [group, ("to", "srt://127.0.0.1:9000?mode=listener")], [group, ("name", "b")],
        [group, ("sdp", "a.sdp")],
        [group, ("announce", "true")], [group, ("cache", "c")], [group, ("output", "a.ts")],
        [group, ("transcode", "all")], [group, ("mux-rate", "5M")],
    ]
    private static let protections: [Values] = [
        [], [("secret", "a.secret")], [("sign", "b.key"), ("encrypt", "b.secret")],
        [("secret", "a.secret"), ("sign", "b.key")],
        [("secret", "a.secret"), ("sign", "b.key"), ("encrypt", "b.secret")],
    ]

    /// The stages of `values` for a command or a channel; `nil` if they are refused, which must be as wrong usage.
    private func stages(_ form: String, _ source: String, _ values: Values) throws -> [PlannedStage]? {
        do {
            guard form == "channel" else {
                let names = [
                    "to": form == "watch" ? "out" : "to", "output": form == "watch" ? "out" : "output",
                ]
                let given = values.map { (names[$0.name] ?? $0.name, $0.text) }
                return try commandStages(form, [(form == "send" ? "input" : "source", source)] + given)
            }
            let members = Dictionary(grouping: values, by: \.name).map { name, values in
                let texts = values.map { "'\($0.text)'" }.joined(separator: ", ")
                return name == "output" ? "record: \(texts)" : "'\(name)': [\(texts)]"
            }
            return try channelStages("{ source: '\(source)', \(members.joined(separator: ", ")) }")
        } catch let error as PipelineError {
            #expect(error.kind == .usage && !error.message.isEmpty)
            return nil
        }
    }

    /// The stages that send media to the network unencrypted, if what enters `line` `isEncrypted`.
    private func plainOutputs(_ line: [PlannedStage], isEncrypted: Bool) -> [String] {
        var (isEncrypted, found): (Bool, [String]) = (isEncrypted, [])
        for stage in line {
            let texts = stage.argumentTexts.map { "\($0.name)=\($0.text)" }.joined(separator: " ")
            if ["sign", "decrypt"].contains(stage.name), texts.contains("secret-file=") {
                isEncrypted = stage.name == "sign"
            }
            let sends =
                stage.name.hasSuffix("-send") || stage.name == "push" && !texts.contains("passphrase=")
            if sends, !isEncrypted { found.append(stage.name) }
            found += stage.branches.flatMap { plainOutputs($0, isEncrypted: isEncrypted) }
        }
        return found
    }

    @Test(arguments: ["send", "watch", "record", "relay", "channel"])
    func `each combination is refused or resolves, and none has an unasked plain output`(form: String) throws
    {
        var resolvedCounts = (plain: 0, protected: 0)
        for source in Self.sources {
            for output in Self.outputs {
                for protection in Self.protections {
                    guard let stages = try stages(form, source, output + protection) else { continue }
                    if protection.isEmpty {
                        resolvedCounts.plain += 1
                        continue
                    }
                    resolvedCounts.protected += 1
                    let leaks = plainOutputs(stages, isEncrypted: protection[0].name == "secret")
                    #expect(leaks == [], "\(source) \(output) \(protection)")
                }
            }
        }
        // A relay has a secret only to send plain.
        #expect(
            resolvedCounts.plain >= Self.sources.count && (resolvedCounts.protected > 0) == (form != "relay"))
    }

    @Test func `a channel takes each source with each output that a command takes`() throws {
        for source in Self.sources {
            for output in Self.outputs {
                let command =
                    source.hasPrefix("a.") || !source.contains(":5004") && !source.hasPrefix("freshet")
                    ? "send" : "relay"
                guard try stages(command, source, output) != nil else { continue }
                #expect(try stages("channel", source, output) != nil, "\(source) \(output)")
            }
        }
    }

    @Test(arguments: [
        ("channel", "a.mp4", "to=rtp://239.77.2.2:5004 to=srt://127.0.0.1:9000 sign=b.key encrypt=b.secret"),
        ("channel", sources[1], "name=b secret=a.secret"),
        ("channel", sources[1], "to=rtmp://127.0.0.1/live/key secret=a.secret"),
        ("watch", sources[1], "to=udp://127.0.0.1:6000 secret=a.secret"),
        ("relay", sources[0], "to=rtp://239.77.2.2:5004 transcode=all secret=a.secret"),
    ])
    func `plain allows what is refused without it`(form: String, source: String, words: String) throws {
        let values = words.split(separator: " ").map { $0.split(separator: "=") }.map {
            (String($0[0]), String($0[1]))
        }
        #expect(try stages(form, source, values) == nil)
        #expect(try stages(form, source, values + [("plain", "true")]) != nil)
    }

    @Test
    func `SRT with a passphrase needs no plain, and plain for one without leaves unverified RTP encrypted`()
        throws
    {
        let secret = [("secret", "a.secret")]
        #expect(try stages("channel", Self.sources[0], Self.outputs[5] + secret) != nil)
        #expect(try stages("channel", Self.sources[1], Self.outputs[3] + secret + [("http", "false")]) == nil)
        let mixed = try #require(
            try stages("channel", Self.sources[0], Self.outputs[11] + secret + [("plain", "true")]))
        #expect(plainOutputs(mixed, isEncrypted: true) == ["push"])
    }

    @Test func `plain on one branch does not allow another`() {
        let (plain, unrequested) = ("decrypt secret-file=a plain=true", "decrypt secret-file=a")
        let send = "udp-send to=rtp://127.0.0.1:6000"
        #expect(throws: PipelineError.self) {
            try Pipeline(
                text:
                    "udp-receive url=rtp://127.0.0.1:5004 ! tee [ \(plain) ! \(send) ] [ \(unrequested) ! \(send) ]"
            )
        }
    }

    @Test func `a pipeline that is written by hand is checked too`() throws {
        func text(_ more: String) -> String {
            "udp-receive url=rtp://127.0.0.1:5004 ! decrypt secret-file=a.secret\(more) ! udp-send to=rtp://127.0.0.1:6000"
        }
        let error = #expect(throws: PipelineError.self) { try Pipeline(text: text("")) }
        #expect(
            error?.message.contains(
                "'rtp://127.0.0.1:6000' would get it unencrypted; give decrypt plain=true")
                == true)
        #expect(try Pipeline(text: text(" plain=true")).stages.count == 3)
        #expect(throws: PipelineError.self) { try channelStages("{ pipeline: '\(text(""))' }") }
    }
}
