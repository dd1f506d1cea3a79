package import FreshetCore
import Glibc

/// A complete file of a recording.
package struct RecordedFile: Sendable, Equatable {
    /// Its path.
    package let path: String
    /// Its size.
    package let byteCount: Int64
    /// How long it plays.
    package let duration: Nanoseconds

    /// Its path, duration and size, for a person.
    var summary: String {
        let seconds = (duration.count + 500_000_000) / 1_000_000_000
        let time = seconds < 600 ? "\(seconds) s" : "\((seconds + 30) / 60) min"
        let units: [(size: Int64, name: String)] = [(1_000_000_000, "GB"), (1_000_000, "MB"), (1000, "kB")]
        let unit = units.first { byteCount >= 10 * $0.size } ?? (size: 1, name: "bytes")
        return "\(path), \(time), \((byteCount + unit.size / 2) / unit.size) \(unit.name)"
    }
}

/// Deletes a recording's oldest files when they are too old or too large together.
///
/// It deletes only a file that the index lists, that lies in the recording's folder, and that is still a regular file of
/// the listed size. The newest file is never deleted for its size.
package struct RecordingRetention {
    /// What is kept; zero is no limit.
    package struct Limits: Sendable, Equatable {
        /// How long after its last write.
        package var age = Nanoseconds.zero
        /// How many bytes of complete files.
        package var byteCount = 0

        /// No limits.
        package init() {}
    }

    private let limits: Limits
    private let folder: String
    private let rule: FileRule
    /// The files, oldest first, and the second of their last write.
    private var kept: ArraySlice<(file: RecordedFile, written: Int)> = []
    private var byteCount: Int64 = 0

    /// The folder that holds all files of the recording called `name`: its path up to the first field, with the slash.
    package static func folder(of name: String) -> String {
        let fixed = name.prefix { $0 != "%" }
        return fixed.lastIndex(of: "/").map { String(fixed[...$0]) } ?? ""
    }

    /// Retention for the recording called `name`, whose index lists `earlier`. It deletes only what `rule` allows.
    init(_ limits: Limits, name: String, earlier: [RecordedFile], rule: FileRule = .unrestricted) {
        self.rule = rule
        self.limits = limits
        folder = RecordingRetention.folder(of: name)
        // A name that was used again stands for its newest file.
        var seen: Set<String> = []
        for file in earlier.reversed().filter({ seen.insert($0.path).inserted }).reversed() { add(file) }
    }

    /// Notes a file that the index lists.
    mutating func add(_ file: RecordedFile) {
        let rest = file.path.dropFirst(folder.count)
        guard file.path.hasPrefix(folder), !rest.hasPrefix("/"), !rest.split(separator: "/").contains(".."),
            let written = RecordingRetention.lastWrite(of: file)
        else { return }
        kept.append((file, written))
        byteCount += file.byteCount
    }

    /// Deletes what is over the limits at wall-clock `seconds`; returns lines for the user.
    mutating func apply(at seconds: Int) -> [String] {
        var notices: [String] = []
        while let (file, written) = kept.first {
            let isOld = limits.age > .zero && Nanoseconds.seconds(Int64(seconds - written)) > limits.age
            guard isOld || limits.byteCount > 0 && byteCount > limits.byteCount && kept.count > 1 else {
                break
            }
            kept.removeFirst()
            byteCount -= file.byteCount
            do { try rule.check(file.path, for: .output) } catch {
                notices.append("cannot delete a listed file: \(error.message)")
                continue
            }
            if RecordingRetention.lastWrite(of: file) == nil {
                if stat.of(file.path) != nil {
                    notices.append("\(file.path) was changed, so it is not deleted")
                }
            } else if unlink(file.path) != 0 {
                let reason = FileBytes.errorText()
                notices.append("cannot delete \(file.path): \(reason)")
            } else {
                removeEmptyFolders(above: file.path)
            }
        }
        return notices
    }

    /// Folders that the name's fields made, such as one for each day.
    private func removeEmptyFolders(above path: String) {
        let parent = Folder.containing(path)
        if parent != ".", parent.count > folder.count, rule.allows(parent, for: .folder), rmdir(parent) == 0 {
            removeEmptyFolders(above: parent)
        }
    }

    /// When `file` was last written; `nil` when it is gone or is not what the index says.
    private static func lastWrite(of file: RecordedFile) -> Int? {
        var status = stat()
        guard lstat(file.path, &status) == 0, status.fileType == S_IFREG, status.st_size == file.byteCount
        else {
            return nil
        }
        return status.st_mtim.tv_sec
    }
}
