import TestSupport
import Testing

/// Pages that forward to each other, in routed sites. `Tests/System/Browser/forwarding.py` describes each case.
@Suite(.serialized, .timeLimit(.minutes(15)), .judgedUndisturbed)
struct ForwardingPageTests {
    @Test(arguments: ["sites", "blocked", "firefox", "gateway", "waiting"])
    func `pages share one copy of the stream, and lose nothing when peers or gateways fail`(name: String)
        async throws
    {
        let script = Repository.path("Tests/System/Browser/forwarding.py")
        let checked = try await run("unshare", ["-Urnm", "python3", script, Freshet.path, name], within: 300)
        #expect(checked.status == 0, "\(checked.output) \(checked.errors)")
    }
}
