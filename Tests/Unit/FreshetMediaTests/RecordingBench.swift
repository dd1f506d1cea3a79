import Foundation
import FreshetCore

@testable import FreshetMedia

/// A recording's files and catalog without the disk's threads, so that each step is done when it returns.
final class RecordingBench {
    private(set) var notices: [String] = []
    private(set) var files: RecordingFiles!
    private(set) var catalog: RecordingCatalog!
    private var count: Int64 = 0

    init(_ options: Recorder.Options) throws {
        files = try RecordingFiles(options) { [unowned self] in notices.append($0) }
        catalog = try RecordingCatalog(options, isExact: files.isExact) { [unowned self] in notices.append($0)
        }
        try files.open(includingPipes: false)
        try catalog.open(includingPipes: false)
        files.continueNumbers(after: catalog.lastEarlierFile)
        files.mark = catalog.mark
        catalog.recover()
    }

    /// Records a file of two seconds, and returns its path.
    @discardableResult
    func add(_ text: String = "new", at seconds: Int = time(nil)) throws -> String {
        try catalog.begin()
        let file = try files.next(at: seconds)
        try file.write(text: text)
        try catalog.add(file, startMicroseconds: count * 2_000_000, durationMicroseconds: 2_000_000)
        count += 1
        return file.path
    }
}
