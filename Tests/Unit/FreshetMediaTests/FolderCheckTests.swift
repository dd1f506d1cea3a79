import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct FolderCheckTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    /// The lines about a folder with `files`, without its path.
    private func check(_ files: [String: [UInt8]]) throws -> (count: Int, lines: [String]) {
        for (name, content) in files {
            let folder = URL(fileURLWithPath: clips.path("media/" + name)).deletingLastPathComponent()
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            _ = try clips.write("media/" + name, content)
            try clips.age("media/" + name, by: 100)
        }
        var lines: [String] = []
        let count = try FolderCheck.run(clips.path("media")) {
            lines.append($0.replacing(clips.path(""), with: ""))
        }
        return (count, lines)
    }

    @Test func `what systems and cameras keep for themselves is left out, in any letter case`() throws {
        let clip = try Clips.read(clips.show("a.mp4", seconds: 1))
        let names = [
            "#Recycle/a.mp4", "@RECYCLE/a.mp4", "$Recycle.Bin/a.mp4", "#snapshot/1/a.mp4",
            "@Recently-Snapshot/a.mp4",
            "@eaDir/a.mp4", "__MACOSX/a.mp4", "GOPR1.LRV", "MVI_1.THM", "THMBNL/a.mp4", "Folder.jpg",
            "IMG_1.DNG",
        ]
        let found = try check(
            Dictionary(uniqueKeysWithValues: (names + ["old.zip/a.mp4"]).map { ($0, clip) }))
        #expect(found.count == 1)
        #expect(
            found.lines.last == "media/old.zip/a.mp4 plays: h264 160x120, aac 48000 Hz stereo, 0:00:01 long")
        for name in names {
            #expect(found.lines.contains { $0.contains(name.prefix { $0 != "/" }) }, "\(name)")
        }
    }

    @Test func `what only contains media is left out, with the reason`() throws {
        let photo = try Clips.read(clips.make("a.jpg", "\(Clips.video) -frames:v 1"))
        let stream = try Clips.read(clips.show("a.ts", seconds: 1))
        let found = try check([
            "1.PDF": photo, "2": Array("%PDF-1.4".utf8) + photo, "3.mp4": [0x50, 0x4B, 3, 4] + stream,
            "4.dat": Array("A header".utf8) + photo + photo + photo,
            "5.ppm": try Clips.read(clips.make("a.ppm", "\(Clips.video) -frames:v 1")),
            "6.jpg": Array(photo.prefix(20)),
            "7": photo,
        ])
        let expected = [
            "documents are left out: 1.PDF", "2 is a document", "3.mp4 is an archive",
            "4.dat is probably no media",
            "5.ppm is a picture in a format", "6.jpg is a picture that is damaged", "7 plays: a picture",
        ]
        #expect(
            found.lines.count == 7 && zip(found.lines, expected).allSatisfy { $0.contains($1) },
            "\(found.lines)")
    }
}
