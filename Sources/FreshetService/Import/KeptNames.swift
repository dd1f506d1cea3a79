import FreshetNet
import Glibc

/// The names that the entries of lists have had. A token is for a name, so that must stay with its entry when entries with
/// alike titles change places.
///
/// After a line with its version, the file has a line for each entry: the name and three digests.
struct KeptNames {
    /// An entry's name, and what it is known by, from the most exact.
    struct Record {
        var name: String
        let digests: [String]
    }

    private static let header = "freshet-names-v1\n"
    private static let digestCount = 3

    private let path: String
    private let savedText: String
    private var text = ""

    /// Reads the file at `path`, if there is one and unless it `isOutdated`.
    init(path: String, isOutdated: Bool = false) {
        self.path = path
        guard !isOutdated else {
            savedText = ""
            return
        }
        let file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        defer { if file >= 0 { close(file) } }
        var status = stat()
        var bytes = [UInt8](
            repeating: 0, count: fstat(file, &status) == 0 ? min(status.st_size, StateFile.byteLimit) : 0)
        let count = read(file, &bytes, bytes.count)
        savedText = String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
    }

    /// An entry is known by its title and group, and among equal ones by its URL, whose query may have a changing token.
    static func record(of channel: ImportedChannel) -> Record {
        let label = "\(channel.title)\n\(channel.labels["group"])\n\(channel.program ?? 0)\n"
        let texts = [label + channel.source, label + channel.source.prefix { $0 != "?" }, label]
        return Record(name: channel.name, digests: texts.map(StateFile.digest))
    }

    /// The names for `entries`, which have those that follow from their order. None is among the `taken` ones.
    /// A `reserved` name whose entry is absent stays in the file, and no other entry gets it.
    mutating func assign(_ entries: [Record], taken: Set<String>, reserved: Set<String> = []) -> [String] {
        let lines =
            savedText.hasPrefix(Self.header) ? savedText.utf8.split(separator: UInt8(ascii: "\n")) : []
        let saved = lines.map { $0.split(separator: UInt8(ascii: " ")).map { String(Substring($0)) } }.filter
        { $0.count == Self.digestCount + 1 }
        var used = taken
        var names = [String?](repeating: nil, count: entries.count)
        for level in 0..<Self.digestCount {
            var free = Dictionary(grouping: saved.filter { !used.contains($0[0]) }.reversed()) {
                $0[level + 1]
            }
            for index in entries.indices where names[index] == nil {
                if let name = free[entries[index].digests[level]]?.popLast()?[0], used.insert(name).inserted {
                    names[index] = name
                }
            }
        }
        let waiting = saved.filter { reserved.contains($0[0]) && used.insert($0[0]).inserted }
        var suffix = 1
        let assigned = zip(entries, names).map { entry, kept in
            if let kept { return kept }
            var name = entry.name
            while !used.insert(name).inserted {
                name =
                    entry.name.prefix { $0 != "_" } + "_"
                    + EntryNames.digest(of: entry.digests[0] + "\(suffix)")
                suffix += 1
            }
            return name
        }
        text =
            Self.header
            + zip(assigned, entries).map { ([$0] + $1.digests).joined(separator: " ") + "\n" }.joined()
            + waiting.map { $0.joined(separator: " ") + "\n" }.joined()
        return assigned
    }

    /// Writes the names that were assigned, if they are new. Returns why it cannot.
    func save() -> String? {
        var status = stat()
        guard text != savedText, let error = DurableFile.replace(path, by: text, status: &status) else {
            return nil
        }
        return "the names of imported channels cannot be kept in \(path): \(error)"
    }
}
