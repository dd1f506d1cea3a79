import FreshetCore
import FreshetWire
import Glibc

/// The file beside a segment that lists its keyframes: a line with the format and the channel, and a line for each
/// ``SidecarEntry``. Every call may wait for the disk.
struct Sidecar {
    private static let format = "freshet-keyframes 1 "
    private static let byteLimit = 16 << 20
    private static let readByteCount: Int64 = 188 << 12

    let channel: String
    var entries: [SidecarEntry] = []

    /// The path of the sidecar of `segment`.
    static func path(of segment: String) -> String { segment + ".keyframes" }

    /// Deletes the sidecar of `segment`, if there is one. Another file of that name stays.
    static func remove(of segment: String) { if isSidecar(path(of: segment)) { unlink(path(of: segment)) } }

    static func hasName(_ path: String) -> Bool { path.hasSuffix(Sidecar.path(of: "")) }

    /// True for a sidecar, also one that a crash has left empty or filled with zeros.
    static func isSidecar(_ path: String) -> Bool {
        guard hasName(path) else { return false }
        return format.utf8.starts(
            with: FileTail.head(of: path).utf8.prefix(format.utf8.count).prefix { $0 != 0 })
    }

    /// Writes a new file beside `segment`, which more entries may follow.
    func write(beside segment: String, rule: FileRule) throws(StageError) -> FileOutput {
        Sidecar.remove(of: segment)
        guard let file = try FileOutput.create(path: Sidecar.path(of: segment), rule: rule) else {
            throw .exists(Sidecar.path(of: segment))
        }
        try file.write(text: "\(Sidecar.format)\(channel)\n" + entries.map(\.line).joined())
        return file
    }

    /// Reads the sidecar of `segment` up to its first damaged line; `nil` if it has no header.
    static func read(of segment: String) -> Sidecar? {
        let (bytes, offset) = FileTail.read(path(of: segment), byteCount: byteLimit)
        let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).dropLast()
        guard offset == 0, let header = lines.first, header.starts(with: format.utf8) else { return nil }
        var sidecar = Sidecar(channel: String(decoding: header.dropFirst(format.utf8.count), as: UTF8.self))
        for line in lines.dropFirst() {
            guard let entry = SidecarEntry(line), entry.offset >= sidecar.entries.last?.endOffset ?? 0,
                entry.start >= sidecar.entries.last?.start ?? 0
            else { break }
            sidecar.entries.append(entry)
        }
        return sidecar
    }

    /// Makes the sidecar of `segment` from its bytes. Without a `mark` for all of it, the segment ends by its last write,
    /// and counts as recorded while `channel` was closed, except for the part that a mark from before a crash tells of.
    static func rebuild(of segment: String, status: stat, mark: RewindMark?, channel: String) -> Sidecar {
        var sidecar = Sidecar(channel: channel)
        var cutter = StreamCutter(lengthMicroseconds: nil)
        cutter.findsKeyframes = true
        var builder = SidecarBuilder(continues: true)
        let size = TSPacket.byteCount
        var offset: Int64 = 0
        while case let block = FileTail.bytes(of: segment, at: offset, count: readByteCount),
            block.count >= size
        {
            block.withUnsafeBytes { block in
                for position in stride(from: 0, through: block.count - size, by: size) {
                    let packet = UnsafeRawBufferPointer(rebasing: block[position..<position + size])
                    _ = cutter.cutsBefore(packet)
                    let time = (cutter.playedMicroseconds ?? 0) / 1000
                    if let entry = builder.take(packet, at: offset, time: time, cutter: cutter) {
                        sidecar.entries.append(entry)
                    }
                    offset += Int64(size)
                }
            }
        }
        if let entry = builder.end(at: offset) { sidecar.entries.append(entry) }
        let played = max(1, sidecar.entries.last?.end ?? 0)
        let end = mark?.end ?? status.modificationMilliseconds
        let known = mark ?? RewindMark(of: segment, byteCount: 0)
        let start = min(end, known?.start ?? max(0, end - played))
        // The bytes do not tell where the source has paused. A later time than the true one would open them to a new token.
        let scale = min(1, Double(end - start) / Double(played))
        for (index, entry) in sidecar.entries.enumerated() {
            sidecar.entries[index].start = start + Int64(Double(entry.start) * scale)
            sidecar.entries[index].end = start + Int64(Double(entry.end) * scale)
            if let known, known.isOpen, entry.endOffset <= known.byteCount {
                sidecar.entries[index].flags.insert(.open)
            }
        }
        return sidecar
    }
}
