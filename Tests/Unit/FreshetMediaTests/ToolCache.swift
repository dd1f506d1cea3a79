import Foundation
import Synchronization

/// The results of ffmpeg and ffprobe in this process. Starting one takes longer than its work on a clip, and many tests
/// make or probe the same clip.
enum ToolCache {
    /// Files that name other files, whose contents are not in the key.
    private static let listExtensions = ["m3u", "m3u8", "mpd", "txt", "ffconcat"]

    /// Its lock makes a test wait for a run that another test has begun.
    private final class Entry: Sendable {
        let result = Mutex<Data?>(nil)
    }

    private static let entries = Mutex<[[String]: Entry]>([:])

    /// What `compute` returns, or has returned for the same `words`. A temporary file among them counts by its extension
    /// and contents. If they name any other temporary path, `compute` always runs.
    static func result(for words: [String], compute: () throws -> Data) throws -> Data {
        let key = words.compactMap(identity)
        guard key.count == words.count else { return try compute() }
        let entry = entries.withLock { entries in
            let entry = entries[key] ?? Entry()
            entries[key] = entry
            return entry
        }
        return try entry.result.withLock { result in
            let found = try result ?? compute()
            result = found
            return found
        }
    }

    /// True if the file `path` is all that ffmpeg reads or writes for that name.
    static func isSelfContained(_ path: String) -> Bool {
        !path.contains("%") && !listExtensions.contains(URL(fileURLWithPath: path).pathExtension)
    }

    private static func identity(of word: String) -> String? {
        guard word.contains(FileManager.default.temporaryDirectory.path) else { return word }
        guard isSelfContained(word), let contents = FileManager.default.contents(atPath: word) else {
            return nil
        }
        // `Data` would hash only its first bytes.
        var hasher = Hasher()
        contents.withUnsafeBytes { hasher.combine(bytes: $0) }
        return "\(hasher.finalize()).\(URL(fileURLWithPath: word).pathExtension)"
    }
}
