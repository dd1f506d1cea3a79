import TestSupport
import Testing

/// Viewers without peers, on links that have capacity for them. `Tests/System/Browser/capacity.py` describes each case.
@Suite(.serialized, .timeLimit(.minutes(10)), .rerunAfterStall)
struct CapacityPageTests {
    @Test(arguments: ["download", "homes"])
    func `nobody waits while there is capacity`(name: String) async throws {
        try await BrowserCase.check(name, of: "capacity.py", within: 280)
    }

    @Test func `the sockets that carry media ask for BBR`() async throws {
        try await BrowserCase.check("bbr", of: "capacity.py", within: 200)
    }
}
