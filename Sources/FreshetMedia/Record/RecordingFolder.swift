import FreshetCore
import Glibc

/// The folder that holds all files of a recording, and what lies in it.
package struct RecordingFolder {
    /// So many other files are looked at. A folder may be shared by many recordings, or be a home folder.
    private static let surveyLimit = 20_000

    /// The recording's name up to its first field, with the slash; "" for the current folder.
    let path: String
    private let pattern: FileNamePattern
    private let matcher: FileNameMatcher
    private let realPath: String
    /// How many names lead from the folder to a file.
    private let depth: Int

    /// The folder of the recording called `name`.
    package static func path(of name: String) -> String {
        let fixed = name.prefix { $0 != "%" }
        return fixed.lastIndex(of: "/").map { String(fixed[...$0]) } ?? ""
    }

    init(name: String, pattern: FileNamePattern) {
        path = RecordingFolder.path(of: name)
        self.pattern = pattern
        matcher = pattern.makeMatcher()
        let real = RealPath.of(path + ".")
        realPath = real == "/" ? real : real + "/"
        depth = pattern.path(number: 1, seconds: time(nil)).dropFirst(path.count).split(separator: "/").count
    }

    /// True for a path that the recording may have given a file.
    func isOwnName(_ path: String) -> Bool { matcher.matches(path) }

    /// Where the file is that an index lists as `listed`, spelt as the recording spells it now; `nil` when it is gone or
    /// lies outside the folder. An earlier run may have had another spelling or working directory, and the folder may have
    /// moved.
    func locate(_ listed: String) -> String? {
        guard stat.of(listed) != nil else {
            let moved = respell(listed)
            return moved != listed && stat.of(moved) != nil && isOwnName(moved) ? moved : nil
        }
        let rest = listed.dropFirst(path.count)
        if listed.hasPrefix(path), !rest.hasPrefix("/"), !rest.split(separator: "/").contains("..") {
            return listed
        }
        let real = RealPath.of(Folder.containing(listed)) + "/" + (listed.split(separator: "/").last ?? "")
        return real.hasPrefix(realPath) ? path + real.dropFirst(realPath.count) : nil
    }

    /// The path that `listed` would have in this folder.
    func respell(_ listed: String) -> String {
        path + listed.split(separator: "/").suffix(depth).joined(separator: "/")
    }

    /// The files that are named like the recording's, in any order.
    func ownNames() -> [String] {
        // A suffix such as -2 stands before the extension.
        let (stem, fileExtension) = FileNamePattern.split(pattern.wildcards)
        return Glob.paths(matching: stem + "*" + fileExtension).filter(isOwnName)
    }

    /// A sentence on the media files beside the recording's that are not `managed`; `nil` if there are none. Those that
    /// another recording's retention manages do not count, and neither do those that are being written.
    func describeOthers(than managed: Set<String>) -> String? {
        let folders = pattern.wildcards.lastIndex(of: "/").map { pattern.wildcards[...$0] } ?? ""
        let ownExtension = FileNamePattern.split(pattern.path(number: 1, seconds: 0)).fileExtension
        let others = Glob.paths(matching: folders + "*").filter {
            !managed.contains($0)
                && (MediaContainer.ofFile($0) != nil || !ownExtension.isEmpty && $0.hasSuffix(ownExtension))
        }
        var found: [String] = []
        var byteCount: Int64 = 0
        for other in others.prefix(RecordingFolder.surveyLimit) {
            guard let status = stat.of(other), status.fileType == S_IFREG, status.st_size > 0,
                SegmentMark(of: other)?.hasLimits != true || isOwnName(other),
                !WriterLock.isHeld(path: other),
                !FileInUse.contains(status)
            else { continue }
            found.append(other)
            byteCount += Int64(status.st_size)
        }
        guard let example = found.min() else { return nil }
        let amount = RecordedFile.countText(found.count, byteCount: byteCount)
        return
            "retention does not manage \(others.count > RecordingFolder.surveyLimit ? "at least " : "")\(amount) "
            + "in the recording's folder, such as \(example); it deletes only what the index lists"
    }
}
