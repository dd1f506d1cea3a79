import CLinux
import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct RecordingCatalogTests {
    private let clips: Clips
    private let shared = FileRule.Shared()

    init() throws { clips = try Clips() }

    private func options(
        _ name: String = "r/%03d.ts", index: String = "i.csv", keep: Int64 = 3600, channel: String? = nil
    )
        -> Recorder.Options
    {
        var options = Recorder.Options(path: clips.path(name))
        options.segment = .seconds(2)
        options.indexPath = clips.path(index)
        options.retention.age = .seconds(keep)
        if let channel { options.fileRule = FileRule(channel: channel, of: shared, isConfined: false) }
        return options
    }

    /// Records `count` files, and makes them a day old.
    private func recordOld(_ options: Recorder.Options, count: Int = 2) throws {
        let bench = try RecordingBench(options)
        for path in try (0..<count).map({ _ in try bench.add() }) {
            try clips.age(String(path.dropFirst(clips.folder.count + 1)), by: 86_400)
        }
    }

    private func left(in folder: String = "r") -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: clips.path(folder))) ?? []).filter {
            $0.hasSuffix(".ts")
        }
        .sorted()
    }

    private func text(_ name: String) throws -> String {
        try String(contentsOfFile: clips.path(name), encoding: .utf8)
    }

    @Test(arguments: ["link/%03d.ts", "./r/%03d.ts", "r//%03d.ts"])
    func `retention knows its files under another spelling of their path`(name: String) throws {
        try recordOld(options())
        try #require(symlink("r", clips.path("link")) == 0)
        let bench = try RecordingBench(options(name, channel: "c"))
        #expect(
            left().isEmpty && bench.notices.count == 1
                && bench.notices[0].hasPrefix("retention deletes 2 files"))
        #expect(try bench.add().hasSuffix("/003.ts"))
    }

    @Test func `retention knows files that were listed from another working directory, or were moved`() throws
    {
        try recordOld(options(), count: 3)
        let index = try text("i.csv").replacing(clips.path("r/001"), with: "r/001")
        _ = try clips.write("i.csv", text: index)
        try FileManager.default.moveItem(atPath: clips.path("r"), toPath: clips.path("s"))
        _ = try RecordingBench(options("s/%03d.ts"))
        #expect(left(in: "s").isEmpty)
    }

    @Test func `a run that completes no file adds no second gap to a channel's history`() throws {
        var options = options()
        let history = GapHistory()
        options.gapHistory = history
        history[endOf: options.path] = 1_000_000
        for time: Int64 in [1_002_000, 1_005_000] { try RecordingBench(options).catalog.begin(at: time) }
        #expect(history.tally.count == 1 && history.tally.missing == 5000)
        #expect(history.tally.recent == [RecordingGap(cause: .restart, time: 1_000_000, length: 5000)])
    }

    @Test func `listed files outside the folder stay, and unlisted ones in it are reported`() throws {
        try recordOld(options("other/%03d.ts"))
        try Folder.create(for: clips.path("r/001.ts"))
        for name in ["r/001.ts", "r/film.mp4", "r/notes.txt"] {
            _ = try clips.write(name, text: "new")
            try clips.age(name, by: 86_400)
        }
        let bench = try RecordingBench(options())
        #expect(left() == ["001.ts"] && left(in: "other").count == 2)
        #expect(
            bench.notices.count == 1
                && bench.notices[0].hasPrefix("retention does not manage 2 files (6 bytes)"))
    }

    @Test func `retention follows a renamed channel, and leaves a present one alone`() throws {
        try recordOld(options(index: "r/door-index.csv", channel: "door"))
        shared.setChannels(["door", "gate"])
        _ = try RecordingBench(options(index: "r/gate-index.csv", channel: "gate"))
        #expect(left().count == 2)

        shared.setChannels(["gate"])
        var former: RecordingBench? = try RecordingBench(
            options(index: "r/door-index.csv", keep: 0, channel: "door"))
        let renamed = try RecordingBench(options(index: "r/gate-index.csv", channel: "gate"))
        #expect(left().count == 2 && former != nil)
        former = nil
        try renamed.catalog.maintain()
        #expect(left().isEmpty && renamed.notices.count == 1)
    }

    @Test func `an idle recording's old files are deleted, but not by the index of another`() throws {
        try recordOld(options("r/a%03d.ts"))
        #expect(IdleRetention(options("r/b%03d.ts"))?.apply() == [] && left().count == 2)
        #expect(IdleRetention(options("r/a%03d.ts"))?.apply().count == 1 && left().isEmpty)
    }

    @Test(arguments: ["i.csv", "i.jsonl"])
    func `an index that is deleted during a recording is made again`(index: String) throws {
        let bench = try RecordingBench(options(index: index))
        try bench.add()
        let before = try text(index)
        try FileManager.default.removeItem(atPath: clips.path(index))
        try bench.catalog.maintain()
        #expect(try text(index) == before)
        try FileManager.default.removeItem(atPath: clips.path(index))
        let second = try bench.add()
        #expect(try text(index).hasPrefix(before) && text(index).contains(second))
        #expect(bench.notices.count == 2)
    }

    @Test(arguments: ["i.csv", "i.jsonl"])
    func `an index that was deleted between runs is made again from the own files, with extended attributes`(
        index: String
    )
        throws
    {
        try recordOld(options(index: index, keep: 0), count: 3)
        let before = try text(index)
        try FileManager.default.removeItem(atPath: clips.path(index))
        _ = try clips.write("r/000.ts", text: "new")
        try clips.age("r/000.ts", by: 86_400)
        _ = try RecordingBench(options(index: index, keep: 0))
        #expect(try text(index) == before)
        try FileManager.default.removeItem(atPath: clips.path(index))
        _ = try RecordingBench(options(index: "another.csv"))
        #expect(left().count == 4)
        _ = try RecordingBench(options(index: index))
        #expect(left() == ["000.ts"])
    }

    /// Leaves the second file of a recording as a crash would, a day ago.
    private func crash(_ options: Recorder.Options) throws {
        try recordOld(options, count: 1)
        let path = try clips.write("r/002.ts", [0x47] + repeatElement(1, count: 187))
        let name = EarlierFiles(options).indexName
        SegmentMark(startSeconds: 0, limits: options.retention.label, indexName: name).write(to: path)
        try clips.age("r/002.ts", by: 86_400)
    }

    @Test
    func `the number of an expired file that was cut short is not used again, with extended attributes`()
        throws
    {
        try crash(options())
        let bench = try RecordingBench(options())
        #expect(left().isEmpty)
        #expect(try bench.add().hasSuffix("/003.ts"))
    }

    @Test(arguments: [false, true])
    func `a file that was cut short expires after a rename, with extended attributes`(isIdle: Bool) throws {
        try crash(options(index: "r/door-index.csv", channel: "door"))
        let renamed = options(index: "r/gate-index.csv", channel: "gate")
        if isIdle { _ = IdleRetention(renamed)?.apply() } else { _ = try RecordingBench(renamed) }
        #expect(left().isEmpty)
    }

    @Test func `a file whose row was removed is kept`() throws {
        try recordOld(options(), count: 3)
        let rows = try text("i.csv").split(separator: "\n").filter { !$0.contains("002.ts") }
        _ = try clips.write("i.csv", text: rows.joined(separator: "\n") + "\n")
        _ = try RecordingBench(options())
        #expect(left() == ["002.ts"])
    }

    @Test func `the open segment that release 0.4 has noted is listed, with extended attributes`() throws {
        try recordOld(options(keep: 0), count: 1)
        let path = try clips.write("r/002.ts", [0x47] + repeatElement(1, count: 200))
        let note = "\(time(nil)) \(try #require(stat.of(path)).st_ino) \(path)"
        try #require(
            setxattr(clips.path("i.csv"), "user.freshet.open-segment", note, note.utf8.count, 0) == 0)
        _ = try RecordingBench(options())
        #expect(try text("i.csv").contains(path) && text("i.csv").contains(",188,"))
    }
}
