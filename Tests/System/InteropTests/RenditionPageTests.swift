import TestSupport
import Testing

/// Renditions on links that change their speed. `Tests/System/Browser/renditions.py` describes each case.
@Suite(.timeLimit(.minutes(15)), .judgedUndisturbed)
struct RenditionPageTests {
    @Test(arguments: [["members", "cluster"], ["page", "fallback", "hls"]])
    func `viewers take the best rendition that their links carry, and harm nobody`(names: [String])
        async throws
    {
        let script = Repository.path("Tests/System/Browser/renditions.py")
        for name in names {
            let checked = try await run(
                "unshare", ["-Urnm", "python3", script, Freshet.path, name], within: 400)
            #expect(checked.status == 0, "\(name): \(checked.errors) \(checked.output)")
        }
    }
}
