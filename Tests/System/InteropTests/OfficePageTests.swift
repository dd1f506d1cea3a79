import TestSupport
import Testing

/// An office of pages behind a shaped uplink. `Tests/System/Browser/office.py` describes each case.
@Suite(.serialized, .timeLimit(.minutes(15)), .rerunAfterStall)
struct OfficePageTests {
    @Test(arguments: ["thin", "blocked", "stepping", "closed"])
    func `the pages that fit go on playing`(name: String) async throws {
        try await BrowserCase.check(name, of: "office.py", within: 400)
    }
}
