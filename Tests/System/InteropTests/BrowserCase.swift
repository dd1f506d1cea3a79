import TestSupport
import Testing

/// A case of a script in `Tests/System/Browser` that uses the network of `company.py`.
enum BrowserCase {
    /// The exit status when only timing checks have failed; `TIMING_STATUS` in `company.py`.
    private static let timingStatus: Int32 = 75

    /// Runs the case `name` of `script`, and expects that all of its checks pass.
    static func check(_ name: String, of script: String, within seconds: Double) async throws {
        let path = Repository.path("Tests/System/Browser/" + script)
        let ended = try await run("unshare", ["-Urnm", "python3", path, Freshet.path, name], within: seconds)
        let log: Comment = "\(name): \(ended.errors) \(ended.output)"
        #expect(ended.status == 0 || ended.status == timingStatus, log)
        timing { #expect(ended.status != timingStatus, log) }
    }
}
