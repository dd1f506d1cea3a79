internal import FreshetCore
internal import FreshetWire

/// Finds a language among the subtitles that a transport stream's main program lists.
struct SubtitleListing {
    private struct Entry {
        let language: Language
        let pid: UInt16?
        /// A track may list several languages.
        let trackNumber: Int
    }

    let language: Language
    /// The PID of its DVB subtitles.
    private(set) var pid: UInt16?
    /// Its number among the stream's subtitle tracks, from 1, if it states no language. mpv cannot find it otherwise.
    private(set) var unlabelledNumber: Int?
    /// What to tell, until it is taken.
    var notice: String?
    private var reader = ProgramReader()
    private var version: UInt8?
    private var wasMissing = false
    private var hasReportedUnlabelled = false

    init(_ language: Language) { self.language = language }

    /// Takes whole TS packets.
    mutating func take(_ bytes: RawSpan) {
        var listed: [Entry]?
        var version = version
        for offset in stride(from: 0, through: bytes.byteCount - TSPacket.byteCount, by: TSPacket.byteCount) {
            guard let packet = TSPacket(parsing: bytes, at: offset) else { continue }
            reader.take(packet, bytes: bytes, at: offset) { map in
                if exchange(&version, with: map.version) != map.version {
                    listed = SubtitleListing.subtitles(in: map)
                }
            }
        }
        self.version = version
        guard let listed else { return }
        let index = language.index(among: listed.map(\.language))
        pid = index.flatMap { listed[$0].pid }
        unlabelledNumber = index.flatMap {
            listed[$0].language == .undetermined ? listed[$0].trackNumber : nil
        }
        if index != nil, unlabelledNumber == nil, listed.contains(where: { $0.language == .undetermined }),
            !exchange(&hasReportedUnlabelled, with: true)
        {
            notice =
                "some subtitles state no language, and are not shown; name their file like film.\(language.code).srt"
        }
        guard !exchange(&wasMissing, with: index == nil), index == nil else { return }
        let others = listed.isEmpty ? "" : "; it has \(listed.map(\.language.code).joined(separator: ", "))"
        notice = "the stream lists no subtitles in \(language.code)\(others)"
    }

    /// Each entry of a descriptor begins with a language (ETSI EN 300 468 §6.2.41 and §6.2.43). Teletext gets no PID.
    private static func subtitles(in map: borrowing TableSection) -> [Entry] {
        var found: [Entry] = []
        var streams = map.streams
        while let stream = streams.next() {
            let pid = stream.isDVBSubtitle ? stream.pid : nil
            let number = (found.last?.trackNumber ?? 0) + 1
            let size = pid == nil ? 5 : 8
            Descriptors.forEach(pid == nil ? 0x56 : 0x59, in: stream.descriptors) { entries in
                for start in stride(from: 0, through: entries.byteCount - size, by: size) {
                    guard pid != nil || [2, 5].contains(entries.uint8(at: start + 3) >> 3) else { continue }
                    let code = String(decoding: (0..<3).map { entries.uint8(at: start + $0) }, as: UTF8.self)
                    found.append(Entry(language: Language(stated: code), pid: pid, trackNumber: number))
                }
            }
        }
        return found
    }
}
