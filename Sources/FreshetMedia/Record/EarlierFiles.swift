import FreshetCore
import Glibc

/// Finds the files that earlier runs of a recording have left, for its index and its retention.
struct EarlierFiles {
    let folder: RecordingFolder
    let indexPath: String
    let rule: FileRule

    /// The name of the index, without its folder.
    var indexName: String { String(indexPath.split(separator: "/").last ?? "") }

    /// The files that the index lists. With `ownNamesOnly`, and for the API's channels, those count only that are named
    /// like this recording's: the API must not delete other files by an index that it has supplied.
    func listed(ownNamesOnly: Bool = false, report: (String) -> Void) -> [RecordedFile] {
        let listed = IndexFormat(path: indexPath).listedFiles(in: folder)
        guard rule.isConfined || ownNamesOnly else { return listed }
        if let other = listed.first(where: { !folder.isOwnName($0.path) && rule.allows($0.path, for: .input) }
        ) {
            report("the index lists files of another recording, such as \(other.path); they are not deleted")
        }
        return listed.filter { folder.isOwnName($0.path) }
    }

    /// The indexes that this channel has written under other names. Such a default index lies in the same folder, belongs
    /// to no present channel, and lists `files` that are named like this recording's.
    func formerIndexes() -> [(path: String, files: [RecordedFile])] {
        guard rule.channel != nil else { return [] }
        let suffix = "-index.csv"
        return Glob.paths(matching: Glob.literal(folder.path) + "*" + suffix).sorted().compactMap { path in
            let owner = String(path.dropFirst(folder.path.count).dropLast(suffix.count))
            guard !rule.isChannel(owner), RealPath.of(path) != RealPath.of(indexPath),
                rule.allows(path, for: .input)
            else { return nil }
            let files = IndexFormat(path: path).listedFiles(in: folder).filter { folder.isOwnName($0.path) }
            return files.isEmpty ? nil : (path, files)
        }
    }

    /// The files that have this index's ``SegmentMark`` and are not among the `listed` ones, oldest first. A file that
    /// was cut short may also have the mark of a former index.
    func marked(beside listed: [RecordedFile]) -> [(file: RecordedFile, mark: SegmentMark)] {
        let known = Set(listed.map(\.path))
        lazy var formerNames = formerIndexes().map { $0.path.dropFirst(folder.path.count) }
        let found: [(file: RecordedFile, mark: SegmentMark)] = folder.ownNames().compactMap { path in
            guard !known.contains(path), rule.allows(path, for: .output), let mark = SegmentMark(of: path),
                mark.indexName == indexName
                    || mark.milliseconds == nil && formerNames.contains(mark.indexName[...]),
                !WriterLock.isHeld(path: path), let file = mark.file(at: path)
            else { return nil }
            return (file, mark)
        }
        return found.sorted {
            ($0.mark.startSeconds, $0.file.path.count, $0.file.path)
                < ($1.mark.startSeconds, $1.file.path.count, $1.file.path)
        }
    }
}
