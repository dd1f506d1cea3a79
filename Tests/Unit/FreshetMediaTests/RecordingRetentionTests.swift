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
        var limits = RetentionLimits()
        limits.age = .seconds(100)
        try file("r/unlisted.ts", age: 500)
        let listed = [
            try file("r/1/a.ts", age: 400),
            try file("r/replaced.ts", age: 300), try file("r/2/b.ts", age: 50),
        ]
        var retention = RecordingRetention(
            limits, segment: .seconds(1), folder: root + "/r/", earlier: listed)
        try Data(count: 11).write(to: URL(fileURLWithPath: listed[1].path))
        retention.apply(at: now)
        #expect(retention.notices.dropLast() == ["\(listed[1].path) was changed, so it is not deleted"])
        #expect(left == ["r", "r/2", "r/2/b.ts", "r/replaced.ts", "r/unlisted.ts"])
        retention.apply(at: now + 51)
        #expect(!left.contains("r/2"))
    }

    @Test(arguments: [(25, ["2.ts", "3.ts"]), (10, ["3.ts"])])
    func `the oldest files go until the rest fits, but never the newest`(limit: Int, expected: [String])
        throws
    {
        var limits = RetentionLimits()
        limits.byteCount = limit
        var retention = RecordingRetention(
            limits, segment: .seconds(1), folder: root + "/", earlier: [try file("1.ts", age: 3)])
        for name in ["2.ts", "3.ts"] { retention.add(try file(name, age: 0)) }
        retention.apply(at: now)
        #expect(retention.notices.count == (expected.count == 1 ? 1 : 0))
        #expect(left == expected)
    }

    @Test(
        arguments: [("30", 600), ("30", 10), ("1M", 600), ("6M", 10), ("5min", 600), ("9", 0)]
            as [(String, Int64)])
    func `a limit that looks like a slip spares earlier files, and applies to new ones`(
        text: String, segment: Int64
    )
        throws
    {
        var limits = RetentionLimits()
        if segment == 0 {
            limits.byteCount = 9
        } else {
            limits.ageText = text
            limits.age = Int64(text).map(Nanoseconds.seconds) ?? ParameterReader.duration(text) ?? .zero
        }
        let earlier = try ["1.ts", "2.ts"].map { try file($0, age: 200_000) }
        var retention = RecordingRetention(
            limits, segment: .seconds(max(1, segment)), folder: root + "/", earlier: earlier)
        retention.add(try file("3.ts", age: 1000))
        retention.add(try file("4.ts", age: 0))
        retention.apply(at: now)
        #expect(left == ["1.ts", "2.ts", "4.ts"])
        #expect(retention.notices.count { $0.contains("does not delete the 2 files (20 bytes)") } == 1)
    }

    @Test func `a sound limit deletes the files that a doubtful one spares`() throws {
        var limits = RetentionLimits()
        limits.age = .seconds(30)
        limits.byteCount = 7000
        let earlier = try (100..<802).map { try file("\($0).ts", age: 200_000) }
        var retention = RecordingRetention(
            limits, segment: .seconds(600), folder: root + "/", earlier: earlier)
        retention.apply(at: now)
        #expect(left.count == 700 && left.first == "102.ts")
    }
}
