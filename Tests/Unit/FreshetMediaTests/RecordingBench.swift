import Foundation
import FreshetCore

@testable import FreshetMedia

/// A recording's files and catalog without the disk's threads, so that each step is done when it returns.
final class RecordingBench {
    private final class Log { var lines: [String] = [] }

    let files: RecordingFiles
    let catalog: RecordingCatalog
    var notices: [String] { log.lines }
    private let log = Log()
    private let run = UInt32.random(in: 0...UInt32.max)
    private var count: Int64 = 0

    init(_ options: Recorder.Options) throws {
        files = try RecordingFiles(options) { [log] in log.lines.append($0) }
        catalog = try RecordingCatalog(options, isExact: files.isExact) { [log] in log.lines.append($0) }
        try files.open(includingPipes: false)
        try catalog.open(includingPipes: false)
        files.continueNumbers(after: catalog.lastEarlierFile)
        files.mark = catalog.mark
        catalog.recover()
    }

    /// Records a file of two seconds, and returns its path.
    @discardableResult
    func add(_ text: String = "new", at seconds: Int = time(nil)) throws -> String {
        try catalog.begin(at: nil)
        let file = try files.next(at: seconds)
        try file.write(text: text)
        let mark = RecordMark(run: run, number: Int(count) + 1)
        mark.write(to: file.descriptorPath)
        try catalog.add(
            file, mark: mark, startMicroseconds: count * 2_000_000, durationMicroseconds: 2_000_000)
        count += 1
        return file.path
    }
}
