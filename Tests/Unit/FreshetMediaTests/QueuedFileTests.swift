import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct QueuedFileTests {
    /// FFmpeg 7.1 ends an MP4 in this order.
    @Test(arguments: [true, false])
    func `a header is rewritten only when the index behind it is written`(isCompleted: Bool) throws {
        let clips = try Clips()
        let options = Recorder.Options(path: clips.path("a.mp4"))
        let files = try RecordingFiles(options) { _ in }
        let disk = try RecordingDisk(
            files, RecordingCatalog(options, isExact: true) { _ in }, ledger: GapLedger(history: nil)
        ) { _ in }
        let file = disk.makeFile(after: nil)
        func write(_ text: String, at position: Int64) {
            #expect(file.seek(to: position) && Array(text.utf8).withUnsafeBytes(file.write) == 0)
        }
        write("free fragments", at: 0)
        file.holdRewrites()
        write("mdat", at: 0)
        write(" ....x", at: 14)
        write("inde", at: 15)
        if isCompleted { disk.complete(file, startMicroseconds: 0, durationMicroseconds: 0) }
        while !disk.isDone(waiting: .seconds(1)) {}
        let text = try String(contentsOfFile: options.path, encoding: .utf8)
        #expect(text == (isCompleted ? "mdat" : "free") + " fragments index")
    }

    @Test func `a block splits only what no block can hold`() {
        let capacity = QueuedFile.Block.capacity
        func added(_ counts: Int...) -> [Int?] {
            let block = QueuedFile.Block()
            return counts.map { count in
                [UInt8](repeating: 1, count: count).withUnsafeBytes { block.append($0, generation: 0) }
            }
        }
        #expect(added(capacity - 10, 11, 10) == [capacity - 10, 0, 10])
        #expect(added(capacity + 1) == [capacity])
    }
}
