import Foundation
import FreshetCore
import FreshetEngine
import TestSupport
import Testing

@testable import FreshetService

@Suite struct FolderRuleTests {
    private let scratch: Scratch
    private let rule: FolderRule

    init() throws {
        scratch = try Scratch()
        for name in ["in", "inner"] {
            try FileManager.default.createDirectory(
                atPath: scratch.file(name), withIntermediateDirectories: true)
        }
        try FileManager.default.createSymbolicLink(
            atPath: scratch.file("in/link"), withDestinationPath: "../inner")
        try FileManager.default.createSymbolicLink(
            atPath: scratch.file("in/dangling"), withDestinationPath: "../x.ts")
        rule = try configuration("{ api: { folders: '\(scratch.file("in"))' } }").folders
    }

    private func channel(_ settings: String, _ rule: FolderRule) throws -> ChannelDefinition {
        let text = "{ \(settings.replacing("ROOT", with: scratch.path)) }"
        let value = try JSON5Parser.parse(text, file: FolderRule.bodyName)
        return try ChannelDefinition("a", at: value.location, value, from: .api(rule))
    }

    @Test func `a relative path is put into the first folder`() throws {
        let made = try channel("source: 'a.ts', record: '%Y/%m/a.ts', segment: 60, keep: '1d'", rule)
        for path in ["a.ts", "%Y/%m/a.ts", "a-index.csv"] {
            #expect(made.stagesText.contains(rule.folders[0] + path), "\(made.stagesText)")
        }
    }

    @Test func `subtitles are a choice, or a file in the folders`() throws {
        let named = try channel(
            "source: 'a.mp4', subtitles: 'a.srt', transcode: 'all', 'subtitles-burn': 'de'", rule)
        #expect(named.stagesText.contains("subtitles=" + rule.folders[0] + "a.srt"))
        #expect(try channel("source: 'a.mp4', subtitles: 'off'", rule).stagesText.contains("subtitles=off"))
        let error = #expect(throws: PipelineError.self) {
            try channel("source: 'a.mp4', subtitles: 'link/a.srt'", rule)
        }
        #expect(error?.message.contains("must be a path in") == true)
    }

    @Test(arguments: [
        "record: '../a.ts'", "record: 'new/../../a.ts'", "record: 'ROOT/a.ts'", "record: 'ROOT/inner/a.ts'",
        "record: 'link/a.ts'", "record: 'dangling'", "record: '.%Z./a.ts'",
        "record: { output: 'a.ts', index: 'ROOT/a.csv' }", "to: 'rtp://127.0.0.1:6000', sdp: 'ROOT/a.sdp'",
        "cache: 'ROOT/cache'",
        "record: 'ROOT/in', segment: 10", "secret: 'ROOT/a.secret'", "tree: true, sign: 'ROOT/a.key'",
    ])
    func `a path outside the folders is refused`(settings: String) {
        let error = #expect(throws: PipelineError.self) {
            try channel("source: 'rtp://127.0.0.1:5004', " + settings, rule)
        }
        #expect(error?.message.contains("must be a path in") == true, "\(error?.message ?? "")")
    }

    @Test(arguments: [
        ("pipeline: 'exec-source command=true ! channel-serve'", "can start programs"),
        ("source: 'a.ts', hook: 'true'", "can start programs"),
        ("source: 'a.ts', player: 'true'", "has no setting"),
        ("source: 'testsrc', format: 'lavfi'", "cannot be set through the API"),
        ("source: 'a.ts', 'input-options': 'safe=0'", "cannot be set through the API"),
        ("source: 'file://ROOT/a.ts'", "cannot be used through the API"),
        ("source: 'freshet://127.0.0.1/show', serve: ':7410'", "needs cache"),
        ("source: ['a.ts', 'ROOT/b.ts']", "must be a path in"),
    ])
    func `programs and other ways to files are refused`(settings: String, expected: String) {
        let error = #expect(throws: PipelineError.self) { try channel(settings, rule) }
        #expect(error?.message.contains(expected) == true, "\(error?.message ?? "")")
    }

    @Test func `a header of the service file is not sent to a source that a request chooses`() throws {
        let file = try JSON5Parser.parse(
            "{ source: 'http://127.0.0.1/a', header: 'X-Key: a' }", file: "a.json5")
        func patch(_ text: String) throws -> String {
            let value = file.merging(try JSON5Parser.parse(text, file: FolderRule.bodyName))
            return try ChannelDefinition("a", at: value.location, value, from: .api(rule)).stagesText
        }
        #expect(try patch("{ title: 'A' }").contains("X-Key: a"))
        #expect(try patch("{ source: 'http://127.0.0.1/b', header: 'X-Key: b' }").contains("X-Key: b"))
        let error = #expect(throws: PipelineError.self) { try patch("{ source: 'http://127.0.0.1/b' }") }
        #expect(error?.message.contains("another source") == true)
    }

    @Test func `without folders there are no files`() {
        #expect(throws: PipelineError.self) { try channel("source: 'a.ts'", FolderRule(folders: [])) }
    }

    /// Fails when a command gains an option with a new kind of value: list it in `FolderRule`, or here.
    @Test func `every option of the commands can be set, except filters and those for FFmpeg`() {
        let place = SourceLocation(file: FolderRule.bodyName, line: 1, column: 1)
        let refused = ChannelForm.settingNames.filter {
            (try? rule.option(Setting(name: $0, text: "a", location: place))) == nil
        }
        #expect(refused == ["filter", "input-options"])
    }
}
