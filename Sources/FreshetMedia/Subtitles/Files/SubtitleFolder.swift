import FreshetCore
import Glibc

/// Which subtitle files of a folder belong to which film.
///
/// A file belongs to the longest name that its own begins with, up to a dot: `a.2.de.srt` goes with `a.2.mp4` and not with
/// `a.mp4`. A language may also follow a space, a hyphen or an underscore. A film's name counts with and without its
/// extension, and letter case does not matter.
struct SubtitleFolder {
    /// The names of the subtitle files that have a film.
    private(set) var names: Set<String> = []
    /// By the film's name in lower case.
    private var files: [Substring: [(name: String, labels: [Substring])]] = [:]

    /// The index of a folder whose members have `names`.
    init(names members: [String]) {
        let subtitles = members.filter(SubtitleFile.isOne).sorted()
        if subtitles.isEmpty { return }
        let films = Set(members.filter { !SubtitleFile.isOne($0) }.flatMap(SubtitleFolder.keys))
        for name in subtitles {
            var key = name.lowercased()[...]
            var labels: [Substring] = []
            while !films.contains(key), let label = SubtitleFolder.removeLabel(from: &key) {
                labels.insert(label, at: 0)
            }
            guard films.contains(key) else { continue }
            files[key, default: []].append((name, labels.dropLast()))
            names.insert(name)
        }
    }

    /// The subtitles of the film called `name`, whose path begins with `prefix`.
    func files(of name: String, prefix: String) -> [SubtitleFile] {
        SubtitleFolder.keys(of: name).flatMap { files[$0] ?? [] }
            .map { SubtitleFile(path: prefix + $0.name, labels: $0.labels) }
    }

    /// Removes the last label from `name`, and returns it.
    private static func removeLabel(from name: inout Substring) -> Substring? {
        let separator = name.lastIndex(where: "._- ".contains)
        let isLanguage = separator.map { Language(known: String(name[$0...].dropFirst())) != nil } ?? false
        guard let start = isLanguage ? separator : name.lastIndex(of: ".") else { return nil }
        let label = name[start...].dropFirst()
        let isDot = name[start] == "."
        name = name[..<start]
        if !isDot, name.hasSuffix(" -") { name.removeLast(2) }
        return label
    }

    private static func keys(of name: String) -> [Substring] {
        let whole = name.lowercased()[...]
        return (whole.lastIndex(of: ".").map { [whole[..<$0]] } ?? []) + [whole]
    }
}

/// Finds the subtitle files beside films. It lists a folder again only when that has changed.
struct SubtitleFinder {
    private var folders = PassMemory<String, (changeTime: [Int], index: SubtitleFolder)>()

    mutating func beginPass() { folders.beginPass() }

    /// Those of the film at `path`, in the order of their names.
    mutating func files(beside path: String) -> [SubtitleFile] {
        let folder = Folder.containing(path)
        guard MediaInput.isFile(path), let time = stat.of(folder)?.st_mtim else { return [] }
        let changeTime = [time.tv_sec, time.tv_nsec]
        if folders.recall(folder)?.changeTime != changeTime {
            let names = (try? FolderListing.names(in: folder)) ?? []
            folders.remember((changeTime, SubtitleFolder(names: names)), for: folder)
        }
        let prefix = path.lastIndex(of: "/").map { path[...$0] } ?? ""
        return folders.recall(folder)?.index.files(
            of: String(path.dropFirst(prefix.count)), prefix: String(prefix))
            ?? []
    }
}
