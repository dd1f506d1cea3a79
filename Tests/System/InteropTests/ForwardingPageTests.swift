import TestSupport
import Testing

/// Pages that forward to each other, in routed sites. `Tests/System/Browser/forwarding.py` describes each case.
@Suite(.serialized, .timeLimit(.minutes(15)), .rerunAfterStall)
struct ForwardingPageTests {
    @Test(arguments: ["sites", "blocked", "firefox", "sizes", "gateway", "waiting"])
    func `pages share one copy of the stream, and lose nothing when peers or gateways fail`(name: String)
        async throws
    {
        try await BrowserCase.check(name, of: "forwarding.py", within: 300)
    }
}
