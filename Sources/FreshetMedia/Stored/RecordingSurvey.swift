import FreshetCore
import Glibc

/// Finds the recordings in a folder, or that of an index or a file, by their indexes and marks. It reads no media.
struct RecordingSurvey {
    private typealias Found = (path: String, status: stat)

    /// An index may lie so many folders above its files.
    private static let indexLevelLimit = 3
    private static let indexExtensions = ["csv", "json", "jsonl", "ndjson"]

    private(set) var recordings: [StoredRecording] = []
    /// True when the folder has other media too.
    private(set) var hasOthers = false
    private var media: [Found] = []
    private var indexes: [String] = []
    /// Those whose files are all looked for. One in a folder above also lists the files of other folders.
    private var ownIndexes: [String] = []
    private var isListed: [Bool] = []
    /// The numbers of the files, by their names and by the last two parts of their paths.
    private var byName: [Substring: [Int]] = [:]
    private var byEnding: [Substring: [Int]] = [:]

    /// True for an index, and for a file that is named like media or was recorded.
    static func isFileOfRecording(_ path: String) -> Bool {
        guard let status = stat.of(path), status.fileType == S_IFREG else { return false }
        return FolderRules.isNamedLikeMedia(path) || IndexFormat(path: path).isWritten
            || RecordMark(of: path, byteCount: Int64(status.st_size)) != nil
    }

    init(_ path: String) throws(StageError) {
        if FolderListing.isFolder(path) {
            try walk(path.hasSuffix("/") ? path : path + "/", depth: 0)
            ownIndexes = indexes
            findIndexes(from: path + "/..")
            readIndexes()
            groupUnlisted(in: path)
        } else if IndexFormat(path: path).isWritten {
            try add(listedBy: path)
        } else if let status = stat.of(path) {
            add(path, status)
            if RecordMark(of: path, byteCount: Int64(status.st_size)) == nil {
                findIndexes(from: Folder.containing(path))
            }
            readIndexes()
            if recordings.isEmpty {
                recordings = [recording(of: [0], continuing: StoredRecording(name: path))]
            }
            recordings = [StoredRecording(name: path, files: recordings[0].files)]
        }
        for index in recordings.indices { recordings[index].guessTimes() }
    }

    // MARK: Finding files

    private mutating func walk(_ folder: String, depth: Int) throws(StageError) {
        let names = try FolderListing.names(in: folder, limit: .max).map {
            (key: FolderListing.sortKey(of: $0), name: $0)
        }
        for (_, name) in names.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            let path = folder + name
            guard !name.hasPrefix("."), !Sidecar.hasName(name), let status = stat.of(path) else { continue }
            if status.fileType == S_IFDIR {
                guard depth < Playlist.depthLimit,
                    FolderRules.reason(toLeaveOut: name, isAlbum: false, isFolder: { true }) == nil
                else { continue }
                try? walk(path + "/", depth: depth + 1)
            } else if status.fileType == S_IFREG, status.st_size > 0 {
                if !FolderRules.isNamedLikeMedia(name), IndexFormat(path: path).isWritten {
                    indexes.append(path)
                } else {
                    add(path, status)
                }
            }
        }
    }

    private mutating func add(_ path: String, _ status: stat) {
        byName[Self.ending(of: path, partCount: 1), default: []].append(media.count)
        byEnding[Self.ending(of: path, partCount: 2), default: []].append(media.count)
        media.append((path, status))
        isListed.append(false)
    }

    private mutating func findIndexes(from folder: String) {
        var folder = RealPath.of(folder)
        for _ in 0..<Self.indexLevelLimit where folder != "/" {
            let paths = Self.indexExtensions.flatMap {
                Glob.paths(matching: Glob.literal(folder) + "/*." + $0)
            }
            indexes += paths.sorted().filter { IndexFormat(path: $0).isWritten }
            folder = Folder.containing(folder)
        }
    }

    /// An index names its files as its recorder was told them: perhaps from another folder, and before they were moved.
    private mutating func add(listedBy index: String) throws(StageError) {
        let rows = IndexFormat(path: index).rows()
        var bases = [RealPath.of(Folder.containing(index))]
        for _ in 0..<Self.indexLevelLimit { bases.append(Folder.containing(bases[bases.count - 1])) }
        func places(of listed: String) -> [(base: String, skippedCount: Int)] {
            (listed.hasPrefix("/") ? [("", 0)] : [])
                + (0..<listed.split(separator: "/").count).map { (bases[0], $0) }
                + (bases.dropFirst() + ["."]).map { ($0, 0) }
        }
        func path(_ listed: String, at place: (base: String, skippedCount: Int)) -> String {
            place.base + "/"
                + listed.split(separator: "/").dropFirst(place.skippedCount).joined(separator: "/")
        }
        var folders: [String] = []
        for row in rows.reversed() {
            let paths = places(of: row.path).lazy.map { path(row.path, at: $0) }
            guard let (found, status) = paths.compactMap({ each in stat.of(each).map { (each, $0) } }).first
            else { continue }
            add(found, status)
            if folders.isEmpty { folders = [Folder.containing(found)] }
        }
        // The segment that is open, or was when its recorder stopped, is not listed yet.
        let known = Set(media.map(\.path))
        for path in folders.flatMap({ Glob.paths(matching: Glob.literal($0) + "/*") }).sorted()
        where !known.contains(path) {
            if SegmentMark(of: path) != nil, let status = stat.of(path) { add(path, status) }
        }
        (indexes, ownIndexes) = ([index], [index])
        readIndexes()
        if recordings.isEmpty { throw .failure("none of the files that \(index) lists is there") }
    }

    private static func ending(of path: String, partCount: Int) -> Substring {
        var start = path.endIndex
        for _ in 0..<partCount {
            start = path.utf8[..<start].lastIndex(of: UInt8(ascii: "/")) ?? path.startIndex
        }
        return path[start...].trimmingPrefix("/")
    }

    // MARK: Making recordings

    /// The file that each of `rows` lists, if that is there. A name may have been used before, and a folder may have been
    /// renamed, so the surest matches come first, and the newest rows.
    private mutating func takeFiles(for rows: [RecordedFile]) -> [Int?] {
        var numbers = [Int?](repeating: nil, count: rows.count)
        func match(in files: [Substring: [Int]], partCount: Int, where fits: (Found, _ row: Int) -> Bool) {
            for index in rows.indices.reversed() where numbers[index] == nil {
                let named = files[Self.ending(of: rows[index].path, partCount: partCount)]
                guard let number = named?.last(where: { !isListed[$0] && fits(media[$0], index) }) else {
                    continue
                }
                (numbers[index], isListed[number]) = (number, true)
            }
        }
        // A file that was cut short has lost its record, unlike a new one of the same name.
        func isCutShort(_ file: Found, row: Int) -> Bool {
            file.status.st_size < rows[row].byteCount
                && RecordMark(of: file.path, byteCount: Int64(file.status.st_size)) == nil
        }
        match(in: byEnding, partCount: 2) { $0.status.st_size == rows[$1].byteCount }
        match(in: byName, partCount: 1) { $0.status.st_size == rows[$1].byteCount }
        match(in: byEnding, partCount: 2, where: isCutShort)
        let paths = numbers.map { $0.map { media[$0].path } }
        match(in: byName, partCount: 1) { file, row in
            let neighbours = paths[max(0, row - 1)...].prefix(3).compactMap { $0.map(Folder.containing) }
            return neighbours.contains(Folder.containing(file.path)) && isCutShort(file, row: row)
        }
        return numbers
    }

    private mutating func readIndexes() {
        for index in indexes {
            var recording = listedFiles(of: index)
            guard let last = recording.files.last else { continue }
            recording.addGapsAfterRows()
            let name = Self.ending(of: index, partCount: 1)
            let unlisted = media.indices.filter { number in
                guard !isListed[number], let mark = SegmentMark(of: media[number].path) else { return false }
                return mark.indexName == name && mark.milliseconds == nil
            }
            let written = last.modificationTime ?? 0
            var newer: [Int] = []
            for number in unlisted {
                isListed[number] = true
                let (path, status) = media[number]
                if status.modificationMilliseconds < written {
                    recording.noteUnplayable(RecordMark(of: path, byteCount: Int64(status.st_size)))
                } else {
                    newer.append(number)
                }
            }
            recordings.append(self.recording(of: newer, continuing: recording))
        }
    }

    private mutating func listedFiles(of index: String) -> StoredRecording {
        var recording = StoredRecording(name: index)
        var former: RecordMark?
        /// How long the files play that are gone since the last one that is there.
        var gone: Int64?
        let rows = IndexFormat(path: index).rows()
        for (listed, number) in zip(rows, takeFiles(for: rows)) {
            var row = listed
            guard let number else {
                gone = (gone ?? 0) + row.milliseconds
                continue
            }
            row.path = media[number].path
            // A table of 0.6.0 has no columns for what the marks tell.
            let mark = row.hasRecord ? nil : RecordMark(of: row.path, byteCount: row.byteCount)
            row = mark?.file(at: row.path, byteCount: row.byteCount, duration: row.duration) ?? row
            if media[number].status.st_size < row.byteCount {
                row.shorten(to: Int64(media[number].status.st_size))
            }
            recording.append(row, mark: mark, former: exchange(&former, with: mark), after: gone.take())
        }
        // A recorder may have listed a file since the folder was read.
        if let gone, let last = recording.files.last, ownIndexes.contains(index),
            !WriterLock.isHeld(path: index)
        {
            recording.files[recording.files.count - 1].gaps.append(
                RecordingGap(
                    cause: .deleted, time: last.endTime, length: gone, from: last.milliseconds,
                    to: last.milliseconds))
        }
        return recording
    }

    /// `earlier` with the files of these `numbers`, in the order in which they were recorded.
    private mutating func recording(of numbers: [Int], continuing earlier: StoredRecording) -> StoredRecording
    {
        var marked = numbers.map {
            (number: $0, mark: RecordMark(of: media[$0].path, byteCount: Int64(media[$0].status.st_size)))
        }
        if marked.allSatisfy({ $0.mark?.time != nil }) {
            // Within a run the numbers tell the order, whatever the clock does.
            let starts = Dictionary(marked.map { ($0.mark?.run, $0.mark?.time ?? 0) }, uniquingKeysWith: min)
            func place(_ mark: RecordMark?) -> (Int64, Int) { (starts[mark?.run] ?? 0, mark?.number ?? 0) }
            marked.sort { place($0.mark) < place($1.mark) }
        }
        var recording = earlier
        var former = earlier.files.last.flatMap { RecordMark(of: $0.path, byteCount: $0.byteCount) }
        for (number, mark) in marked {
            isListed[number] = true
            let file = RecordedFile(path: media[number].path, status: media[number].status, mark: mark)
            recording.append(file, mark: mark, former: exchange(&former, with: mark))
        }
        return recording
    }

    /// Files whose paths differ only in their numbers and dates are one recording, if they were live or are segments.
    private mutating func groupUnlisted(in folder: String) {
        let unlisted = media.indices.filter { !isListed[$0] }
        let groups = Dictionary(grouping: unlisted) {
            media[$0].path.utf8.filter { !"0123456789-".utf8.contains($0) }
        }
        for numbers in groups.values.sorted(by: { $0[0] < $1[0] }) {
            let paths = numbers.map { media[$0].path }
            let isRecorded = numbers.contains { number in
                let mark = RecordMark(of: media[number].path, byteCount: Int64(media[number].status.st_size))
                return mark.map { $0.time != nil || $0.number > 1 || $0.end == nil || !$0.gaps.isEmpty }
                    ?? false
            }
            guard isRecorded || Self.areSegments(paths) else {
                hasOthers = hasOthers || paths.contains(where: FolderRules.isNamedLikeMedia)
                continue
            }
            let name =
                paths.count == 1 ? paths[0] : groups.count == 1 ? folder : "the recording from \(paths[0]) on"
            recordings.append(recording(of: numbers, continuing: StoredRecording(name: name)))
        }
    }

    /// True when one of the first few files goes on with the MPEG-TS of the one before.
    private static func areSegments(_ paths: [String]) -> Bool {
        guard paths.count > 1, MediaContainer.ofFile(paths[0])?.isTransportStream == true else {
            return false
        }
        let indexes = paths.prefix(4).map { path -> TransportStreamIndex? in
            guard let bytes = try? FileBytes(path: path) else { return nil }
            return TransportStreamIndex(FrameScanner(bytes, distance: 188, makeFilter: nil))
        }
        return zip(indexes, indexes.dropFirst()).contains { earlier, later in
            earlier.flatMap { later?.continues($0) } == true
        }
    }
}
