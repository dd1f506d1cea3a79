import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite final class RecordingRetentionTests {
    private let root = FileManager.default.temporaryDirectory.path + "/freshet-retention-\(UUID().uuidString)"
    private let now = 1_000_000

    deinit { try? FileManager.default.removeItem(atPath: root) }

    /// A file of ten bytes that was written `age` seconds ago.
    @discardableResult
    private func file(_ name: String, age: Int) throws -> RecordedFile {
        let path = root + "/" + name
        try Folder.create(for: path)
        try Data(count: 10).write(to: URL(fileURLWithPath: path))
        let written = Date(timeIntervalSince1970: Double(now - age))
        try FileManager.default.setAttributes([.modificationDate: written], ofItemAtPath: path)
        return RecordedFile(path: path, byteCount: 10, duration: .zero)
    }

    private var left: [String] {
        ((try? FileManager.default.subpathsOfDirectory(atPath: root)) ?? []).sorted()
    }

    @Test func `old files go with their folders, and only those that the index lists unchanged`() throws {
        var limits = RecordingRetention.Limits()
        limits.age = .seconds(100)
        try file("r/unlisted.ts", age: 500)
        let listed = [
            try file("outside.ts", age: 500), try file("r/../above.ts", age: 500),
            try file("r/1/a.ts", age: 400),
            try file("r/replaced.ts", age: 300), try file("r/2/b.ts", age: 50),
        ]
        var retention = RecordingRetention(limits, name: root + "/r/%d/a.ts", earlier: listed)
        try Data(count: 11).write(to: URL(fileURLWithPath: listed[3].path))
        #expect(retention.apply(at: now) == ["\(listed[3].path) was changed, so it is not deleted"])
        #expect(left == ["above.ts", "outside.ts", "r", "r/2", "r/2/b.ts", "r/replaced.ts", "r/unlisted.ts"])
        _ = retention.apply(at: now + 51)
        #expect(!left.contains("r/2"))
    }

    @Test(arguments: [(25, ["2.ts", "3.ts"]), (5, ["3.ts"])])
    func `the oldest files go until the rest fits, but never the newest`(limit: Int, expected: [String])
        throws
    {
        var limits = RecordingRetention.Limits()
        limits.byteCount = limit
        var retention = RecordingRetention(limits, name: root + "/%d.ts", earlier: [try file("1.ts", age: 3)])
        for name in ["2.ts", "3.ts"] { retention.add(try file(name, age: 0)) }
        #expect(retention.apply(at: now).isEmpty)
        #expect(left == expected)
    }
}
