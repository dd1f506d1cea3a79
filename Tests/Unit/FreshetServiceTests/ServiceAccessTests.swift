import FreshetCore
import FreshetEngine
import Testing

@testable import FreshetService

@Suite struct ServiceAccessTests {
    private static let group = "rtp://239.77.1.1:5004"

    @Test(
        arguments: [
            ("source: 'a.ts', to: '\(group)'", "the multicast group 239.77.1.1:5004"),
            ("source: 'a.ts', to: '\(group)', sign: 'k'", "the multicast group"),
            ("source: 'a.ts', to: '\(group)', sign: 'k', encrypt: 's'", nil),
            ("source: 'rtp://0.0.0.0:6000', to: '\(group)', secret: 's'", nil),
            ("source: 'a.ts', tree: true, island: '\(group)'", "the multicast group"),
            ("source: 'a.ts', to: 'srt://0.0.0.0:9000?mode=listener'", "the listener srt://0.0.0.0"),
            ("source: 'a.ts', to: 'srt://0.0.0.0:9000?mode=listener&passphrase=0123456789'", nil),
            ("source: 'a.ts', to: 'freshet://127.0.0.1:7400/a'", "the tree at freshet://127.0.0.1"),
            ("source: '\(group)', to: 'rtp://127.0.0.1:6000', tree: true", nil),
            (
                "pipeline: 'udp-receive url=\(group) ! depacketize ! http-serve listen=http://*:9'",
                "http-serve"
            ),
        ] as [(String, String?)])
    func `an output that checks no token gets a warning`(settings: String, expected: String?) throws {
        #expect(try configuration("{ channels: { a: { \(settings) } } }").accessWarnings == [])
        let warnings = try configuration("{ channels: { a: { \(settings), access: 'token' } } }")
            .accessWarnings
        #expect(
            warnings.map { $0.contains(expected ?? "") } == (expected == nil ? [] : [true]), "\(warnings)")
    }

    @Test(arguments: [
        ("access: 'token'", "nobody can read its dashboard"),
        (
            "channels: { a: { source: '\(group)', tree: 'b' }, b: { source: '\(group)', access: 'token' } }",
            "the tokens for the tree of channel a also open channel b"
        ),
    ])
    func `check warns of a closed service without a token, and of a shared name`(
        members: String, expected: String
    ) throws {
        #expect(try configuration("{ \(members) }").warnings.map { $0.contains(expected) } == [true])
    }

    @Test(arguments: ["access: true", "channels: { a: { source: 'a.ts', access: 'tokens' } }"])
    func `a misspelt value is refused`(members: String) {
        let error = #expect(throws: PipelineError.self) { try configuration("{ \(members) }") }
        #expect(error?.message.contains("access") == true && error?.kind == .usage)
    }

    @Test(arguments: [
        ("'\(group)'", true), ("{ source: '\(group)' }", true),
        ("{ source: '\(group)', access: null }", false),
        ("{ source: '\(group)', access: 'open' }", false),
    ])
    func `a request opens a channel only by naming access, and never in a closed service`(
        body: String, staysClosed: Bool
    ) throws {
        let read = try configuration("{ channels: { a: { source: '\(Self.group)', access: 'token' } } }")
        let request = try JSON5Parser.value(of: body, file: FolderRule.bodyName)
        let channel = try ChannelRequest(
            request, isPatch: false, of: "a", earlier: read.channels[0], saved: SavedChanges(), in: read
        ).definition
        #expect(channel.access == (staysClosed ? .token : nil))

        let closed = try configuration("{ access: 'token' }")
        #expect(AccessRules(closed, channels: [channel], key: nil).isClosed(channel: "a"))
        let isRefused = (try? closed.checkAccess(in: request)) == nil
        #expect(isRefused == body.contains("open"))
    }
}
