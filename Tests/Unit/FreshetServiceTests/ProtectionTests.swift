import Foundation
import FreshetCore
import FreshetEngine
import TestSupport
import Testing

@testable import FreshetService

@Suite struct ProtectionTests: StateFileSuite {
    let scratch: Scratch

    init() throws { scratch = try Scratch() }

    @Test func `a channel closes also when that cannot be saved, and nothing opens it then`() throws {
        let file = "a: '\(Self.source)'"
        do {
            let service = try start(file)
            try FileManager.default.createDirectory(atPath: path + ".new", withIntermediateDirectories: true)
            #expect(
                try service.send("patch", "a", "{ access: 'token' }") == ""
                    && service.editor.hasUnsavedChanges)
            #expect(try service.send("patch", "a", "{ access: null }").hasPrefix("500"))
            try FileManager.default.removeItem(atPath: path + ".new")
            service.editor.saveAgain()
            let before = saved
            try FileManager.default.removeItem(atPath: path)
            let next = try configuration("{ channels: { \(file) } }")
            service.editor.adopt(try service.editor.lineup(for: next), of: next)
            #expect(saved == before)
        }
        #expect(try start(file).channels["a"]?.access == .token)
    }

    @Test func `protection outlasts its channel, is listed, and can be forgotten`() throws {
        let file = "a: { source: 'publish', 'publish-key': 'leaked' }"
        try start(file).send("patch", "a", "{ access: 'token', 'publish-key': 'replaced' }")
        let lines = try configuration("{ api: { 'state-file': '\(path)' } }").checkSavedChanges().lines
        #expect(
            lines.last
                == #"a: protection: access: "token", its own publish-key (no channel has this name now)"#)
        #expect(try start().channels.isEmpty && start(file).channels["a"]?.publishKey == "replaced")
        #expect(try start().send("revert", "a") == "" && start(file).channels["a"]?.access == nil)
    }

    @Test func `a recording that was turned off is not replaced by one for rewind`() throws {
        let file =
            "a: { source: '\(Self.source)', record: 'a.mkv', rewind: '2h', 'rewind-from': '2030-01-01T00:00Z' }"
        #expect(try start(file).send("patch", "a", "{ record: false }") == "")
        #expect(try start(file).channels["a"]?.plan.has([.records, .recordsForRewind]) == false)
    }

    @Test func `rewind-from outlasts a PUT, and a time without rewind`() throws {
        let file = "a: { source: '\(Self.source)', rewind: '2h' }"
        #expect(try start(file).send("patch", "a", "{ 'rewind-from': '2030-01-01T00:00Z' }") == "")
        #expect(try start(file).send("put", "a", "{ source: '\(Self.source)', rewind: '1h' }") == "")
        #expect(try start(file).channels["a"]?.rewindStart != nil)
        #expect(try start(file).send("patch", "a", "{ rewind: false }") == "")
        #expect(try start(file).channels["a"]?.plan.rewindStage == nil)
        #expect(try start(file).send("patch", "a", "{ rewind: '2h' }") == "")
        #expect(try start(file).channels["a"]?.rewindStart != nil)
    }

    @Test func `a destination that was turned off stays off, and is not copied`() throws {
        let file =
            "a: { source: '\(Self.source)', to: ['udp://192.0.2.1:9', 'rtmp://192.0.2.2/live/only-in-the-file'] }"
        try start(file).send("patch", "a", "{ to: 'rtmp://192.0.2.2/live/***' }")
        _ = try start()
        let service = try start(file)
        #expect(service.channels["a"]?.plan.destinations.count == 1 && !saved.contains("only-in-the-file"))
        #expect(try service.send("revert", "a") == "" && service.channels["a"]?.plan.destinations.count == 2)
    }

    @Test func `an output that the API has encrypted is off rather than plain`() throws {
        let file = "a: { source: 'a.ts', to: 'rtp://192.0.2.1:5004', sign: 'a.key' }"
        let settings = #"{"encrypt":"a.secret"}"#
        try store(
            #"{"version":2,"channels":[{"name":"a","file":"0","replaces":{},"settings":\#(settings)}]}"#)
        let channel = try #require(start(file, folders: false).channels["a"])
        #expect(channel.plan.destinations.isEmpty && channel.plan.servesHTTP)
        let refusal = try start(file).send(
            "put", "a", "{ source: '\(Self.source)', to: 'rtp://192.0.2.1:5004' }")
        #expect(refusal.contains("to would stay off; the channel's protection keeps encrypt"), "\(refusal)")
    }

    /// The state files are those of 0.4.0 and 0.3.0, for a channel that the service file does not have at the upgrade.
    @Test(arguments: [true, false])
    func `earlier formats give their protection to a record`(hasDigests: Bool) throws {
        let file = "a: { source: 'publish', 'publish-key': 'leaked', to: 'udp://192.0.2.1:9', title: 'File' }"
        let original = try #require(start(file).channels["a"]?.value)
        let digests = ["publish-key", "to", "title"].map { #""\#($0)":"\#(original[$0]?.digest ?? "")""# }
        let replaces = hasDigests ? #""replaces":{\#(digests.joined(separator: ","))},"# : ""
        let settings = #"{"access":"token","publish-key":"new","to":null,"title":"API"}"#
        let change = #"{"name":"a","file":"\#(original.digest)",\#(replaces)"settings":\#(settings)}"#
        let text = #"{"version":\#(hasDigests ? 2 : 1),"channels":[\#(change)]}"#
        for isAbsent in [false, true] {
            try store(text)
            _ = try start(isAbsent ? "" : file)
            #expect(saved.hasPrefix(#"{"version":3"#) && scratch.text("state/changes.json.old") == text)
            let channel = try #require(start(file).channels["a"])
            #expect(
                channel.access == .token && channel.publishKey == "new" && channel.plan.destinations.isEmpty)
            #expect(channel.title == (isAbsent ? "File" : "API"))
        }
    }

    @Test func `a change that cannot be used leaves the file's channel running, and applies again later`()
        throws
    {
        let file = "a: { source: '\(Self.source)', access: 'token' }"
        try start(file).send("patch", "a", "{ record: 'a.ts', access: 'open' }")
        do {
            let service = try start(file, folders: false)
            #expect(service.channels["a"]?.access == .token && service.lineup.refused.count == 1)
            #expect(try service.send("patch", "a", "{ http: false }") == "")
        }
        let channel = try #require(start(file).channels["a"])
        #expect(channel.recordedPaths.count == 1 && !channel.plan.servesHTTP)
    }

    @Test func `a destination stays off by its URL, whatever else its list has`() throws {
        func file(_ ports: Int...) -> String {
            "a: { source: '\(Self.source)', to: \(ports.map { "udp://192.0.2.1:\($0)" }) }"
        }
        func ports(_ service: Started) -> String {
            service.channels["a"]?.plan.destinations.map { $0.suffix(1) }.joined() ?? ""
        }
        try start(file(1, 2)).send("patch", "a", "{ to: ['udp://192.0.2.1:1', 'udp://192.0.2.1:9'] }")
        #expect(try ports(start(file(1, 2))) == "19" && ports(start(file(1, 2, 3))) == "13")
        #expect(try ports(start(file(1))) == "1" && ports(start(file(1, 2))) == "1")
        try start(file(1, 2)).send("patch", "a", "{ to: ['udp://192.0.2.1:1', 'udp://192.0.2.1:2'] }")
        #expect(try ports(start(file(1, 2))) == "12" && !saved.contains("protection"))
    }

    @Test func `a tree's token and its file are one setting, which a PUT keeps`() throws {
        for name in ["one", "two"] {
            try name.write(toFile: scratch.file(name), atomically: true, encoding: .utf8)
        }
        func file(_ name: String) -> String {
            "a: { source: '\(Self.source)', tree: true, 'token-file': '\(scratch.file(name))' }"
        }
        #expect(
            try start(file("one")).send("put", "a", "{ source: 'udp://127.0.0.1:5006', tree: true }")
                .contains("keeps token-file"))
        try start(file("one")).send("patch", "a", "{ token: 'replaced' }")
        #expect(try start(file("one")).channels["a"]?.plan.treeTokens == [["replaced"]])
        #expect(try start(file("two")).channels["a"]?.plan.treeTokens == [[scratch.file("two")]])
        let added = "{ source: '\(Self.source)', tree: true, 'token-file': 'one' }"
        try start().send("put", "b", added)
        try start().send("patch", "b", "{ token: 'later' }")
        #expect(try start().channels["b"]?.plan.treeTokens == [["later"]])
    }

    @Test func `the parameters of a pipeline are not the API's to change`() throws {
        let file = "a: { pipeline: 'demux input=a.ts ! channel-serve' }"
        for body in ["{ token: 'x' }", "{ to: null, 'require-token': true }"] {
            #expect(try start(file).send("patch", "a", body).hasPrefix("400"))
        }
        #expect(try start(file).send("patch", "a", "{ access: 'token', http: false }") == "")
        #expect(
            try start(file).send("patch", "a", "{ http: true }") == ""
                && start(file).channels["a"]?.plan.servesHTTP == true)
    }

    @Test func `a closed entry of a list gets its name back after an absence`() throws {
        func names(_ groups: String...) throws -> [String] {
            let entries = groups.map { "#EXTINF:-1 group-title=\"\($0)\",News\nhttp://tv.test/\($0).ts\n" }
            try ("#EXTM3U\n" + entries.joined()).write(
                toFile: scratch.file("a.m3u"), atomically: true, encoding: .utf8)
            var imports = try configuration("{ import: '\(scratch.file("a.m3u"))' }").imports
            imports.keepNames(ofStateFile: scratch.file("changes"), reserving: ["news"])
            #expect(imports.saveNames() == nil)
            return imports.channels.map(\.name)
        }
        let first = try names("Board", "Public")
        #expect(try first[0] == "news" && names("Public", "Other").allSatisfy { $0 != "news" })
        #expect(try names("Public", "Board") == first.reversed())
    }

    @Test func `a closed channel under a new name is reported`() throws {
        let before = try configuration("{ channels: { a: { source: '\(Self.source)', access: 'token' } } }")
        let after = try configuration("{ channels: { b: '\(Self.source)', c: 'c.ts' } }")
        let rules = AccessRules(after, channels: after.channels, key: nil)
        let warnings = rules.renamingWarnings(from: before.channels, to: after.channels)
        #expect(warnings.count == 1 && warnings[0].hasPrefix("the new channel b needs no token"))
    }
}
