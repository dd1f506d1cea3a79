import Foundation
import FreshetCore
import FreshetEngine
import TestSupport
import Testing

@testable import FreshetService

@Suite struct ChannelEditorTests: StateFileSuite {
    let scratch: Scratch

    init() throws { scratch = try Scratch() }

    @Test func `a state file of format version 1 is read, and written the same`() throws {
        let text = try Repository.text("Tests/Support/Fixtures/api-changes-1/changes.json")
        let changes = try SavedChanges(parsing: Array(text.utf8), path: "")
        let lineup = ChannelLineup(
            try configuration(Repository.text("Tests/Support/Fixtures/api-changes-1/service.json5")), changes)
        #expect(lineup.channels.map(\.title) == ["Late news", "film", "Müsic \"1\""])
        #expect(lineup.channels.map(\.origin) == [.api, .file, .api] && lineup.channels[2].linger != nil)
        #expect(lineup.channels[0].plan.labels["group"] == "" && lineup.channels[0].value["latency"] != nil)
        #expect(lineup.discarded + lineup.refused == [] && changes.text == text)
    }

    @Test func `a new start has the same settings, and the service file's secrets are not copied`() throws {
        let file = """
            a: { source: 'srt://192.0.2.1:9?passphrase=only-in-the-file', title: 'A',
              record: { output: '\(scratch.file("a.ts"))', segment: 10, keep: '1h' } },
            b: { source: '\(Self.source)', access: 'token', title: 'B' }, c: '\(Self.source)'
            """
        var expected: [String: String]
        do {
            let service = try start(file)
            #expect(access(scratch.file("state"), F_OK) != 0)
            #expect(try service.send("patch", "a", "{ title: null, record: { keep: null } }") == "")
            #expect(try service.send("patch", "a", "{ number: 1.10, record: { segment: 20 } }") == "")
            #expect(try service.send("put", "a", service.shown("a")) == "")
            #expect(try service.send("put", "b", "'udp://127.0.0.1:5006'") == "")
            #expect(try service.send("delete", "c") == "")
            #expect(try service.send("add", "d", "{ source: '\(Self.source)', title: 'x\\n\"\\\\y' }") == "")
            #expect(try service.send("add", "d", "'\(Self.source)'").hasPrefix("412"))
            #expect(try service.send("put", "e", "'\(Self.source)'") + service.send("delete", "e") == "")
            expected = service.settings
        }
        #expect(!saved.contains("only-in-the-file") && !saved.contains("\"e\""), "\(saved)")
        #expect(try JSONSerialization.jsonObject(with: Data(saved.utf8)) is [String: Any])
        #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        let service = try start(file)
        #expect(service.settings == expected && service.channels["b"]?.access == .token)
        #expect(
            expected["a"]?.contains("only-in-the-file") == true && expected["a"]?.contains("1.10") == true)
        #expect(try service.send("revert", "c") + service.send("revert", "b") == "")
        #expect(service.channels["b"]?.title == "B" && service.channels["c"]?.origin == .file)
        #expect(service.channels["b"]?.access == .token)
        #expect(try service.send("revert", "d").hasPrefix("404") && !saved.contains("\"c\""))
    }

    @Test func `the service file's later change wins, with a warning and a copy`() throws {
        do {
            let service = try start(["a", "b", "c", "d"].map { "\($0): '\(Self.source)'," }.joined())
            for name in ["a", "b", "c"] { try service.send("patch", name, "{ title: 'API' }") }
            try service.send("delete", "d")
            try service.send("put", "e", "{ source: '\(Self.source)', title: 'API' }")
        }
        let before = saved
        let changed = ["b", "d", "e"].map { "\($0): { source: '\(Self.source)', title: 'File' }," }.joined()
        let lineup = try start("a: { /* The same. */ source: \"\(Self.source)\" }, " + changed).lineup
        #expect(lineup.channels.map(\.title) == ["API", "File", "File"])
        #expect(lineup.discarded.map { $0.prefix(9) } == ["b", "c", "e"].map { "channel \($0)"[...] })
        #expect(scratch.text("state/changes.json.old") == before && saved.split(separator: "\n").count == 4)
    }

    @Test func `a closed channel that does not run stays closed when it is replaced`() throws {
        try start().send("put", "a", "{ source: '\(Self.source)', record: 'a.ts', access: 'token' }")
        let service = try start(folders: false)
        #expect(try service.channels.isEmpty && service.send("put", "a", "'\(Self.source)'") == "")
        #expect(service.channels["a"]?.access == .token)
    }

    @Test func `a saved channel passes the API's checks, and stays saved when it fails them`() throws {
        try start().send("put", "a", "{ source: '\(Self.source)', record: 'a.ts' }")
        do {
            let service = try start(folders: false)
            #expect(service.channels.isEmpty && service.lineup.refused.first?.contains("no folders") == true)
            #expect(try service.send("add", "a", "'\(Self.source)'").hasPrefix("412"))
            try service.send("put", "b", "'\(Self.source)'")
        }
        #expect(try start().lineup.channels.map(\.name) == ["a", "b"])
        for setting in [#""hook":"true""#, #""record":"/a.ts""#, #""sdp":"state/changes.json""#] {
            let settings = #"{"source":"a.ts","to":"rtp://127.0.0.1:9",\#(setting)}"#
            try store(#"{"version":1,"channels":[{"name":"a","settings":\#(settings)}]}"#)
            let service = try start()
            #expect(service.channels.isEmpty && service.lineup.refused.count == 1, "\(setting)")
            #expect(try service.send("delete", "a") == "" && !saved.contains("source"))
        }
    }

    @Test(arguments: [
        ("", "is empty"), ("{\"version\":1,\"channels\":[\n{\"na", "damaged in line 2"),
        ("[]", "no format version"),
        (#"{"version":4,"streams":{}}"#, "has format version 4"), (#"{"version":1}"#, "a list of channels"),
        (#"{"version":1,"channels":[{"name":"a"}]}"#, "damaged"),
        (#"{"version":3,"channels":[]}"#, "of protection"),
        (
            #"{"version":3,"channels":[],"protection":[{"name":"a","settings":{"hook":"x"},"replaces":{}}]}"#,
            "damaged"
        ),
        (#"{"version":1,"channels":[{"name":"a","settings":{}},{"name":"a","settings":{}}]}"#, "damaged"),
    ])
    func `a state file that cannot be used is refused, and left as it is`(text: String, expected: String)
        throws
    {
        try store(text)
        let error = #expect(throws: PipelineError.self) { try start() }
        #expect(error?.message.contains(expected) == true && error?.message.contains(path) == true)
        #expect(saved == text)
    }

    @Test func `a child process that is starting does not keep a closed state file locked`() throws {
        let inherited = try withExtendedLifetime(start()) { service in
            try service.send("put", "a", "'\(Self.source)'")
            return try inheritedDescriptor(of: path + ".lock")
        }
        defer { close(inherited) }
        #expect(try start().lineup.channels.map(\.name) == ["a"])
    }

    @Test func `a change that cannot be saved is refused, and loses no earlier one`() throws {
        let (service, second) = (try start(), try start())
        try service.send("put", "a", "'\(Self.source)'")
        let before = saved
        #expect(try second.send("put", "b", "'\(Self.source)'").contains("another service uses"))
        #expect(
            #expect(throws: PipelineError.self) { try start() }?.message.contains("another service") == true)

        try FileManager.default.createDirectory(atPath: path + ".new", withIntermediateDirectories: false)
        #expect(try service.send("delete", "a").hasPrefix("500") && saved == before)
        try FileManager.default.removeItem(atPath: path + ".new")
        #expect(try service.send("put", "c", "'\(Self.source)'") == "" && saved.contains("\"a\""))

        try store(before + " ")
        // A reload that is refused later on has not taken the other program's change.
        _ = try service.editor.lineup(for: configuration("{}"))
        #expect(try service.send("delete", "a").contains("another program") && saved == before + " ")
    }

    @Test func `services have state files of their own, unless they have none`() throws {
        let paths = try ["/etc/a.json5", "/etc/./b/../a.json5", "/etc/b.json5"].map { path in
            try ServiceConfiguration(path: path) { _ in "{}" }.statePath
        }
        #expect(paths[0] == paths[1] && paths[0] != paths[2])
        #expect(paths[0] == StateFile.defaultStem + "." + StateFile.digest(of: "/etc/a.json5") + ".json")

        let read = try configuration("{ api: { 'state-file': false }, channels: { a: '\(Self.source)' } }")
        let service = try Started(read)
        #expect(try service.send("delete", "a") + service.send("put", "b", "'\(Self.source)'") == "")
        #expect(try service.editor.lineup(for: read).channels.map(\.name) == ["a", "b"])
        #expect(try Started(read).lineup.channels.map(\.name) == ["a"])
        #expect(throws: PipelineError.self) { try configuration("{}").checkReload(of: read) }
    }

    @Test func `secrets are masked, and one that comes back masked is kept`() throws {
        let service = try start(
            """
            a: { source: 'http://user:first-secret@192.0.2.1/a.ts', header: ['X-Key: second-secret', 'X-B: b'],
              title: '*** A ***', to: ['rtmp://192.0.2.2/live/third-secret', 'rtmp://192.0.2.2/live/fourth-secret'] },
            b: { source: '\(Self.source)', tree: true, token: 1234, hook: 'curl -u a:b' }
            """)
        let (before, shown) = (service.settings, service.shown("a"))
        #expect(!shown.contains("-secret") && shown.contains("*** A ***"), "\(shown)")
        #expect(service.shown("b").hasSuffix(#""tree":true,"token":"***","hook":"***"}"#))
        #expect(try service.send("put", "a", shown) + service.send("patch", "a", shown) == "")
        #expect(service.settings == before)

        let (masked, mask) = ("'rtmp://192.0.2.2/live/***'", "masked secret")
        #expect(try service.send("patch", "a", "{ to: [\(masked)] }").contains(mask))
        #expect(try service.send("patch", "a", "{ to: [\(masked), '\(Self.source)', \(masked)] }") == "")
        #expect(service.channels["a"]?.plan.destinations.map { $0.suffix(13) }.last == "fourth-secret")
        #expect(try service.send("put", "a", shown.replacing("192.0.2.1", with: "192.0.2.3")).contains(mask))
        #expect(try service.send("put", "c", shown).contains(mask))
        // The service file's header goes to no other server.
        let other = "source: 'http://192.0.2.3/a.ts'"
        #expect(
            try service.send("patch", "a", "{ \(other), header: ['X-Key: ***', 'X-B: ***'] }").hasPrefix(
                "400"))
        #expect(try service.send("patch", "a", "{ \(other), header: 'X-Key: ***' }").contains(mask))
    }

    @Test func `an edit of the service file overrides only the settings that it changes`() throws {
        func file(_ more: String) -> String { "a: { source: 'publish', 'publish-key': 'leaked', \(more) }" }
        try start(file("title: 'Tlak', clients: 5")).send(
            "patch", "a", "{ access: 'token', 'publish-key': 'new', clients: null, group: 'API' }")
        var channel = try start(file("title: 'Talk', clients: 5, group: 'File'")).channels["a"]
        #expect(channel?.access == .token && channel?.publishKey == "new" && channel?.value["clients"] == nil)
        #expect(channel?.title == "Talk" && channel?.plan.labels["group"] == "File")
        // The key does not fit the new source.
        channel = try start("a: '\(Self.source)'").channels["a"]
        #expect(channel?.access == .token && channel?.publishKey == nil)
        #expect(try start("a: { source: '\(Self.source)', access: 'open' }").channels["a"]?.access == .open)
    }

    @Test func `a state file of format version 1 merges by setting once it has been opened`() throws {
        let text = try Repository.text("Tests/Support/Fixtures/api-changes-1/changes.json")
        let file = try Repository.text("Tests/Support/Fixtures/api-changes-1/service.json5").replacing(
            "channels:", with: "api: { 'state-file': '\(path)' }, channels:")
        try store(text)
        let settings = try Started(configuration(file)).settings
        #expect(
            try Started(configuration(file)).settings == settings
                && scratch.text("state/changes.json.old") == text)
        let edited = try Started(configuration(file.replacing("latency", with: "clients: 7, latency"))).lineup
        #expect(
            edited.discarded == [] && edited.channels[0].title == "Late news"
                && edited.channels[0].clientLimit == 7)
    }

    @Test(arguments: ["hook: 'true'", "sign: '/etc/a.key', to: 'rtp://127.0.0.1:9'", "record: '/srv/a.ts'"])
    func `the API can close any channel and replace its key, and gains nothing else`(more: String) throws {
        let file = "a: { source: 'publish', 'publish-key': 'leaked', \(more) }"
        #expect(
            try start(file, folders: false).send("patch", "a", "{ access: 'token', 'publish-key': 'new' }")
                == "")
        let service = try start(file, folders: false)
        #expect(service.channels["a"]?.access == .token && service.channels["a"]?.publishKey == "new")
        #expect(try service.send("put", "a", service.shown("a")) == "")
        for body in ["{ hook: 'false' }", "{ record: '/srv/b.ts' }", "{ backup: '\(Self.source)' }"] {
            #expect(try service.send("patch", "a", body).hasPrefix("400"), "\(body)")
        }
    }

    @Test func `links follow the saved changes`() throws {
        let channels = "a: { source: '\(Self.source)', tree: 'other' }"
        try start(channels).send("patch", "a", "{ access: 'token' }")
        try start(channels).send("put", "b", "'\(Self.source)'")
        var links = try ServiceLinks(
            "{ api: { 'state-file': '\(path)' }, channels: { \(channels) } }", path: "s")
        try links.applySavedChanges(in: scratch.path)
        #expect(
            links.stream("other") == ServiceLinks.Stream(name: "a", isClosed: true)
                && links.stream("b").isKnown)
    }
}
