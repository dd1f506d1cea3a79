import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct InputFilesTests {
    /// In locations and lists, `@` stands for the test's folder.
    @Test(arguments: [
        ("@/d/a 1.ts", ""), ("file:@/d/a 1.ts", ""), ("file://@/d/a%201.ts", ""),
        ("concat:@/x.ts|@/d/a 1.ts", ""),
        ("async:cache:file:@/d/a 1.ts", ""), ("subfile,,start,0,end,0,,:@/d/a 1.ts", ""), ("@/d/a %d.ts", ""),
        ("amovie=@/x.ts[a];movie='@/d/a 1.ts':loop=2", ""), ("@/list", "\u{FEFF}d\\a 1.ts\r\n"),
        ("@/list", "#EXTM3U\n#EXTINF:2,\nx.ts\n#EXTINF:2,\nd/a%201.ts\n"),
        ("@/list", "#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,URI=\"d/inner.m3u8\"\nlist\n"),
        ("@/list", "[playlist]\nFile1=file://@/d/a%201.ts\n"),
        ("@/list", "ffconcat version 1.0\nfile 'd/a 1.ts'\n"),
        ("@/list", "file d/a\\ 1.ts\n"), ("@/list", "<MPD>\n\t<SegmentTemplate media=\"d/a $Number$.ts\"/>"),
    ])
    func `a file that an input leads to cannot be an output`(location: String, list: String) throws {
        let clips = try Clips()
        try Folder.create(for: clips.path("d/a 1.ts"))
        let texts = ["d/a 1.ts": "G\0", "d/other.ts": "G\0", "d/inner.m3u8": "a 1.ts", "list": list]
        for (name, text) in texts {
            try Data(text.replacing("@", with: clips.folder).utf8).write(to: URL(filePath: clips.path(name)))
        }
        let reserve = { (name: String) in _ = try OutputReservation(path: clips.path(name), policy: .replace)
        }
        try withExtendedLifetime(InputFiles(location.replacing("@", with: clips.folder))) {
            #expect(throws: StageError.self) { try reserve("d/a 1.ts") }
            try reserve("d/other.ts")
        }
        try reserve("d/a 1.ts")
    }

    /// Null packets, and white raw video.
    @Test(arguments: [
        ([], [0x47, 0x1F, 0xFF, 0x10] + [UInt8](repeating: 0xFF, count: 184)),
        (Array("YUV4MPEG2 W1280 H720 F25:1\nFRAME\n".utf8), [UInt8](repeating: 235, count: 188)),
    ])
    func `media without a zero byte are not read as a list`(start: [UInt8], piece: [UInt8]) throws {
        let clips = try Clips()
        try Data(start + repeatElement(piece, count: 200).joined()).write(to: URL(filePath: clips.path("a")))
        #expect(InputFiles.lines(of: clips.path("a")).isEmpty)
    }

    @Test(arguments: [("#EXTM3U\n#", "\u{1B}"), ("#EXTM3U\n#", "x"), ("<MPD ", "x"), ("", "x\n")])
    func `a long list is read to its end, whatever its comments have`(start: String, piece: String) throws {
        let clips = try Clips()
        let text = start + String(repeating: piece, count: 20_000) + "\nlast.ts"
        try Data(text.utf8).write(to: URL(filePath: clips.path("a")))
        #expect(InputFiles.lines(of: clips.path("a")).last == "last.ts")
    }

    @Test func `an output that becomes an input before its first write is not emptied`() throws {
        let clips = try Clips()
        try Data("old".utf8).write(to: URL(filePath: clips.path("a")))
        let output = try FileOutput(OutputReservation(path: clips.path("a"), policy: .replace))
        withExtendedLifetime(FileInUse(path: clips.path("a"))) {
            _ = #expect(throws: StageError.self) { try output.write(text: "new") }
        }
        #expect(FileManager.default.contents(atPath: clips.path("a")) == Data("old".utf8))
    }
}
