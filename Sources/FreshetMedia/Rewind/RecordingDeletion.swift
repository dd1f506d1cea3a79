import FreshetCore
import Glibc

/// The deletion of all complete files that a channel has recorded up to some time. It waits for the disk.
package struct RecordingDeletion: Sendable {
    /// So many problems are named.
    private static let problemLimit = 20

    /// How many files are deleted, and their size.
    package private(set) var count = 0
    package private(set) var byteCount: Int64 = 0
    /// Why files of that time are left.
    package private(set) var problems: [String] = []

    /// Deletes the files of `recordings`, and of the own recording of the channel of `index`, that end by the Unix
    /// millisecond `time`.
    package init(before time: Int64, in recordings: [Recorder.Options], of index: RewindIndex) {
        let segments = index.withList { Dictionary($0.segments.map { ($0.path, $0) }) { first, _ in first } }
        var deleted: Set<String> = []
        for recording in [index.folder?.recording(window: .zero)].compactMap({ $0 }) + recordings {
            let folder = EarlierFiles(recording).folder
            let remover = FileRemover(folder: folder.path, rule: recording.fileRule)
            let paths = folder.ownNames().filter { recording.fileRule.allows($0, for: .input) }.sorted()
            let listed = Self.listedFiles(of: recording)
            lazy var lag = remover.timeLag
            for path in paths {
                guard let status = stat.of(path) else { continue }
                let end = segments[path]?.end ?? status.modificationMilliseconds + lag
                guard segments[path]?.start ?? end <= time else { continue }
                guard end <= time, !WriterLock.isHeld(path: path) else {
                    note(
                        "\(path) \(end <= time ? "is not finished yet" : "reaches beyond that time"), so it is not deleted"
                    )
                    continue
                }
                let size = Int64(status.st_size)
                let file = listed[path] ?? RecordedFile(path: path, byteCount: size, duration: .zero)
                let owner = Sidecar.read(of: path)?.channel ?? RewindMark(of: path, byteCount: size)?.channel
                if listed[path] != nil || owner == index.channel || index.folder?.contains(path) == true {
                    if delete(file, by: remover) { deleted.insert(path) }
                } else if owner == nil {
                    note("\(path) is not known to be this channel's, so it is not deleted")
                }
            }
        }
        index.remove(deleted)
    }

    /// The number and size of the deleted files, for a person.
    package var summary: String { RecordedFile.countText(count, byteCount: byteCount) }

    /// The files that a retention of `recording` would manage, by their paths.
    private static func listedFiles(of recording: Recorder.Options) -> [String: RecordedFile] {
        let earlier = EarlierFiles(recording)
        var files = recording.fileRule.unlistedFiles(of: recording.path)
        if !recording.indexPath.isEmpty, recording.fileRule.allows(recording.indexPath, for: .input) {
            files += earlier.formerIndexes().flatMap(\.files) + earlier.listed(ownNamesOnly: true) { _ in }
            files += earlier.marked(beside: files).filter { $0.mark.milliseconds == nil }.map(\.file)
        }
        return Dictionary(files.map { ($0.path, $0) }) { _, last in last }
    }

    private mutating func delete(_ file: RecordedFile, by remover: FileRemover) -> Bool {
        do { try remover.remove(file) } catch {
            note(error.message)
            return false
        }
        count += 1
        byteCount += file.byteCount
        return true
    }

    private mutating func note(_ problem: String) {
        if problems.count < Self.problemLimit { problems.append(problem) }
    }
}
