import TestSupport
import Testing

/// Pause, rewind and replay in real browsers. `Tests/System/Browser/rewind.py` describes each case.
@Suite(.serialized, .timeLimit(.minutes(15)), .rerunAfterStall)
struct RewindPageTests {
    @Test(arguments: ["chromium", "firefox", "click", "radio", "hidden", "gateway", "thin"])
    func `the page shows the time that was asked for`(name: String) async throws {
        try await BrowserCase.check(name, of: "rewind.py", within: 400)
    }
}
