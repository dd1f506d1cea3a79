import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct RecordingFilesTests {
    private let clips: Clips
    private let day = 14 * 86_400 + 39_600

    init() throws { clips = try Clips() }

    private func put(_ text: String, at name: String) throws {
        try Folder.create(for: clips.path(name))
        try text.write(toFile: clips.path(name), atomically: false, encoding: .utf8)
    }

    private func text(_ name: String) -> String? {
        try? String(contentsOfFile: clips.path(name), encoding: .utf8)
    }

    /// Records `count` files of two seconds; returns their names and the notices.
    @discardableResult
    private func record(
        _ name: String, count: Int = 1, isSegmented: Bool = true, index: String? = nil,
        policy: OutputReservation.Policy = .keep, content: String = "new"
    ) throws -> (names: [String], notices: [String]) {
        var options = Recorder.Options(path: clips.path(name))
        options.segment = isSegmented ? .seconds(2) : .zero
        options.indexPath = index.map(clips.path) ?? ""
        options.policy = policy
        let bench = try RecordingBench(options)
        let names = try (0..<count).map { _ in
            String(try bench.add(content, at: day).dropFirst(clips.folder.count + 1))
        }
        return (names, bench.notices)
    }

    @Test(arguments: [
        ("a.ts", ["a-00003.ts", "a-00007.ts", "a-20240101.ts"], ["a-00008.ts", "a-00009.ts"]),
        ("a[1] (%02d).ts", ["a[1] (99).ts", "a[1] (100).ts"], ["a[1] (101).ts", "a[1] (102).ts"]),
        ("%F/%03d.ts", ["1970-01-14/041.ts"], ["1970-01-15/042.ts", "1970-01-15/043.ts"]),
        ("%03d%Y.ts", ["0051969.ts"], ["0061970.ts", "0071970.ts"]),
        ("%Y/x/a.ts", ["1970/x/a.ts", "1970/x/a-2.ts"], ["1970/x/a-3.ts", "1970/x/a-4.ts"]),
        ("%03d/b/c.ts", [], ["001/b/c.ts", "002/b/c.ts"]),
    ])
    func `a generated name never replaces a file`(name: String, earlier: [String], expected: [String]) throws
    {
        for name in earlier { try put("old", at: name) }
        let recorded = try record(name, count: 2, policy: .refuse)
        #expect(recorded.names == expected && recorded.notices.isEmpty)
        #expect(earlier.allSatisfy { text($0) == "old" })
    }

    @Test func `a generated name does not follow a link that leads nowhere`() throws {
        try #require(symlink(clips.path("target"), clips.path("1970.ts")) == 0)
        #expect(try record("%Y.ts").names == ["1970-2.ts"])
        #expect(text("target") == nil)
    }

    @Test func `an exact name is replaced on request, and the names after it are not`() throws {
        for name in ["a.ts", "a-2.ts", "i.csv"] { try put("older", at: name) }
        let recorded = try record("a.ts", count: 2, isSegmented: false, index: "i.csv", policy: .replace)
        #expect(recorded.names == ["a.ts", "a-3.ts"])
        #expect(
            text("a.ts") == "new" && text("a-2.ts") == "older" && text("i.csv")?.hasPrefix("file,") == true)
    }

    @Test func `an exact name with content is kept, and an empty file is used`() throws {
        for name in ["a.ts", "a-3.ts"] { try put("older", at: name) }
        let recorded = try record("a.ts", count: 2, isSegmented: false)
        #expect(recorded.names == ["a-2.ts", "a-4.ts"] && recorded.notices.count == 1)
        #expect(text("a.ts") == "older" && text("a-3.ts") == "older")
        try put("", at: "b.ts")
        #expect(try record("b.ts", isSegmented: false) == (["b.ts"], []))
    }

    @Test(arguments: ["a.ts", "i.csv"])
    func `no-overwrite refuses and leaves everything as it was`(existing: String) throws {
        try put("old", at: existing)
        #expect(throws: StageError.self) {
            try record("a.ts", isSegmented: false, index: "i.csv", policy: .refuse)
        }
        #expect(try FileManager.default.contentsOfDirectory(atPath: clips.folder) == [existing])
        #expect(text(existing) == "old")
    }

    @Test func `a recording without a packet leaves no file`() throws {
        try record("a.ts", count: 0, isSegmented: false, index: "i.csv")
        #expect(try FileManager.default.contentsOfDirectory(atPath: clips.folder).isEmpty)
    }

    @Test func `a generated file that stays empty is removed with its new folders`() throws {
        try Folder.create(for: clips.path("old/a"))
        #expect(try FileOutput.create(path: clips.path("old/new/newer/a.ts")) != nil)
        #expect(try FileManager.default.subpathsOfDirectory(atPath: clips.folder) == ["old"])
    }

    @Test(arguments: ["i.csv", "i.jsonl"])
    func `an index goes on as in one recording, even when the files were moved away`(index: String) throws {
        try record("a,\"b.ts", count: 4, index: index)
        let expected = text(index)
        try FileManager.default.removeItem(atPath: clips.folder)
        try record("a,\"b.ts", count: 2, index: index)
        for number in 1...2 {
            try FileManager.default.removeItem(atPath: clips.path("a,\"b-0000\(number).ts"))
        }
        #expect(try record("a,\"b.ts", count: 2, index: index).notices.isEmpty)
        #expect(text(index) == expected)
    }

    @Test(arguments: ["i.csv", "i.jsonl"], [0, 3])
    func `an index that was cut off anywhere has only whole rows afterwards`(index: String, zeros: Int)
        throws
    {
        try record("a.ts", count: 2, index: index, content: String(repeating: "G", count: 188))
        let whole = try #require(text(index))
        for length in 0...whole.count {
            let cut = whole.prefix(length)
            try put(cut + String(repeating: "\0", count: zeros), at: index)
            let name = try record("a.ts", index: index).names[0]
            let after = try #require(text(index))
            let rows = after.split(separator: "\n")
            // A row that lacks only its newline is kept, since editors save it so.
            let kept = whole.prefix(length + 1)
            #expect(after.hasPrefix(kept.lastIndex(of: "\n").map { kept[...$0] } ?? ""))
            #expect(rows.last?.contains(name) == true && !after.contains("\0"), "\(after)")
            if index.hasSuffix(".csv") {
                #expect(whole.hasPrefix(rows[0] + "\n") && after.ranges(of: "file,").count == 1)
                for cells in rows.dropFirst().map({
                    $0.split(separator: ",", omittingEmptySubsequences: false)
                }) {
                    let size = try Data(contentsOf: URL(filePath: String(cells[0]))).count
                    #expect(cells.count == 7 && cells[3] == "\(size)", "\(after)")
                }
            } else {
                for row in rows { _ = try JSONSerialization.jsonObject(with: Data(row.utf8)) }
            }
        }
    }

    @Test func `a file that is no index loses nothing`() throws {
        try put("G\0\u{11}media", at: "media.ts")
        #expect(throws: StageError.self) { try record("a.ts", index: "media.ts") }
        #expect(text("media.ts") == "G\0\u{11}media")
        try put("notes", at: "notes.txt")
        #expect(throws: StageError.self) { try record("a.ts", index: "notes.txt") }
        #expect(text("notes.txt") == "notes")
    }
}
