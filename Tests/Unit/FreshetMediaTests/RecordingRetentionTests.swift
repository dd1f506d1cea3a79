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

    /// The clock so many `seconds` later, when it has also been set by `step` seconds.
    private func clock(after seconds: Int64 = 0, step: Int64 = 0) -> RecordingClock {
        var clock = RecordingClock(wall: Int64(now) * 1000, steady: 0)
        clock.advance(wall: (Int64(now) + seconds + step) * 1000, steady: seconds * 1000)
        return clock
    }

    private func retention(of earlier: [RecordedFile], clock: RecordingClock) -> RecordingRetention {
        var limits = RetentionLimits()
        limits.age = .seconds(100)
        return RecordingRetention(
            limits, folder: root + "/", earlier: earlier, clock: clock)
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
            limits, folder: root + "/r/", earlier: listed, clock: clock())
        try Data(count: 11).write(to: URL(fileURLWithPath: listed[1].path))
        retention.apply(clock: clock())
        #expect(retention.notices.dropLast() == ["\(listed[1].path) was changed, so it is not deleted"])
        #expect(left == ["r", "r/2", "r/2/b.ts", "r/replaced.ts", "r/unlisted.ts"])
        retention.apply(clock: clock(after: 51))
        #expect(!left.contains("r/2"))
    }

    @Test(arguments: [(25, ["2.ts", "3.ts"]), (10, ["3.ts"])])
    func `the oldest files go until the rest fits, but never the newest`(limit: Int, expected: [String])
        throws
    {
        var limits = RetentionLimits()
        limits.byteCount = limit
        var retention = RecordingRetention(
            limits, folder: root + "/", earlier: [try file("1.ts", age: 3)],
            clock: clock())
        for name in ["2.ts", "3.ts"] { retention.add(try file(name, age: 0), clock: clock()) }
        retention.apply(clock: clock())
        #expect(retention.notices.count == (expected.count == 1 ? 1 : 0), "only several files are told")
        #expect(left == expected)
    }

    @Test(arguments: [-500_000, -60, 60, 500_000])
    func `a step of the clock deletes nothing, and postpones nothing`(step: Int64) throws {
        var retention = retention(of: [try file("1.ts", age: 50)], clock: clock())
        retention.add(try file("2.ts", age: 0), clock: clock())
        for (seconds, expected) in [(10, ["1.ts", "2.ts"]), (60, ["2.ts"]), (110, [])] as [(Int64, [String])]
        {
            retention.apply(clock: clock(after: seconds, step: step))
            #expect(left == expected)
        }
        #expect(retention.notices.count == 1 && retention.notices[0].hasPrefix("the clock was set"))
    }

    @Test func `the next process finds the files from before a step no older than they are`() throws {
        let recorded = try file("1.ts", age: 0)
        var first = retention(of: [], clock: clock())
        first.add(recorded, clock: clock())
        first.apply(clock: clock(after: 10, step: 7200))
        let start = RecordingClock(wall: Int64(now + 7220) * 1000, steady: 0)
        var second = retention(of: [recorded], clock: start)
        second.apply(clock: start)
        #expect(left == ["1.ts"])
    }

    @Test func `a file from the future expires with the next one`() throws {
        let files = [
            try file("1.ts", age: -500_000), try file("2.ts", age: 200), try file("3.ts", age: -500_000),
        ]
        var retention = retention(of: files, clock: clock())
        retention.apply(clock: clock())
        #expect(left == ["3.ts"])
        retention.apply(clock: clock(after: 101))
        #expect(left.isEmpty)
    }

    @Test func `a file that has missed a step of the clock does not age the files before it`() throws {
        let files = [try file("1.ts", age: 10), try file("2.ts", age: 900_000), try file("3.ts", age: 0)]
        _ = retention(of: files, clock: clock())
        let setBack = RecordingClock(wall: Int64(now - 7200) * 1000, steady: 0)
        var next = retention(of: files, clock: setBack)
        next.apply(clock: setBack)
        #expect(left == ["1.ts", "2.ts", "3.ts"])
    }

    @Test func `a new file of the same name and size keeps its own age through a step`() throws {
        var retention = retention(of: [], clock: clock())
        retention.add(try file("1.ts", age: 0), clock: clock())
        try file("1.ts", age: -50)
        var stepped = clock(after: 60, step: 7200)
        retention.apply(clock: stepped)
        stepped.advance(wall: Int64(now + 7320) * 1000, steady: 120_000)
        retention.apply(clock: stepped)
        #expect(left == ["1.ts"])
    }

    @Test func `a download keeps its files for an hour`() throws {
        let files = try ["1.ts", "2.ts", "3.ts"].map { try file($0, age: 200) }
        let lock = ReaderLock(path: files[1].path)
        var retention = retention(of: files, clock: clock())
        retention.apply(clock: clock())
        #expect(left == ["2.ts", "3.ts"])
        retention.apply(clock: clock(after: 3600))
        withExtendedLifetime(lock) { #expect(left.isEmpty) }
    }
}
