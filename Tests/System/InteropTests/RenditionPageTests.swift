import TestSupport
import Testing

/// Renditions on links that change their speed. `Tests/System/Browser/renditions.py` describes each case.
@Suite(.timeLimit(.minutes(15)), .rerunAfterStall)
struct RenditionPageTests {
    @Test(arguments: [["members", "cluster", "master"], ["page", "fallback", "hls"]])
    func `viewers take the best rendition that their links carry, and harm nobody`(names: [String])
        async throws
    {
        for name in names { try await BrowserCase.check(name, of: "renditions.py", within: 400) }
    }
}
