import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct RecordingDiskTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func disk(_ name: String) throws -> RecordingDisk {
        let options = Recorder.Options(path: clips.path(name))
        let files = try RecordingFiles(options) { _ in }
        return try RecordingDisk(
            files, RecordingCatalog(options, isExact: true) { _ in }, ledger: GapLedger(history: nil)
        ) { _ in }
    }

    /// A named pipe without a reader stands for a disk that does not even open a file.
    @Test func `half a minute at 8 Mbit/s waits for a disk that has stalled`() throws {
        try #require(mkfifo(clips.path("pipe.ts"), 0o600) == 0)
        var disk: RecordingDisk? = try self.disk("pipe.ts")
        var file = disk?.makeFile(after: nil)
        let second = (0..<1_000_000).map { UInt8(truncatingIfNeeded: $0 % 251) }
        for _ in 0..<30 { second.withUnsafeBytes { file?.append($0) } }
        #expect(disk?.isDone(waiting: .zero) == false)
        let reader = try #require(FileHandle(forReadingAtPath: clips.path("pipe.ts")))
        for _ in 0..<30 {
            var read = Data()
            while read.count < second.count {
                read += try #require(try reader.read(upToCount: second.count - read.count))
            }
            #expect(read == Data(second))
        }
        (file, disk) = (nil, nil)
    }

    @Test func `bytes that are written again replace those in the queue`() throws {
        let disk = try disk("a.mkv")
        let file = disk.makeFile(after: nil)
        func write(_ text: String) { Array(text.utf8).withUnsafeBytes(file.append) }
        write("abcdef")
        #expect(file.seek(to: 1))
        write("XY")
        #expect(file.seek(to: file.byteCount))
        write("g")
        disk.complete(file, startMicroseconds: 0, durationMicroseconds: 0)
        while !disk.isDone(waiting: .seconds(1)) {}
        #expect(try Clips.read(clips.path("a.mkv")) == Array("aXYdefg".utf8))
    }
}
