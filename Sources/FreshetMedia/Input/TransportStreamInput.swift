import FreshetCore
import FreshetWire

/// The packets of a transport stream that was opened, from its beginning or from a keyframe on.
struct TransportStreamInput {
    let name: String
    var bytes: MediaBytes
    /// How many bytes are in front of the first whole packet.
    private(set) var cutByteCount: Int
    /// `nil` unless it is a regular file.
    var version: FileVersion?
    /// `nil` unless it can be sought in and has frames.
    private(set) var index: TransportStreamIndex?
    /// False when it begins after its beginning.
    private(set) var isWhole = true
    /// Where it begins, and how long that is before the start that was asked for.
    private(set) var startMicroseconds: Int64 = 0
    private(set) var prerollMicroseconds: Int64 = 0
    /// The bytes that have the packets, and how far those are apart if there is something between them.
    private let raw: MediaBytes
    private let distance: Int?

    /// The transport stream in `raw`, whose `head` was read; `nil` when it is none. `isHeadWhole` says that nothing
    /// follows. It gets an index only with `indexing`.
    init?(_ raw: MediaBytes, head: [UInt8], isHeadWhole: Bool, name: String, indexing: Indexing?) {
        let first = TransportStreamProbe.firstPacket(in: head, isWhole: isHeadWhole)
        let spacing = first == nil ? TransportStreamProbe.spacedPackets(in: head) : nil
        guard first != nil || spacing != nil else { return nil }
        self.name = name
        self.raw = raw
        distance = spacing?.distance
        if let indexing, raw.canSeek {
            let distance = distance ?? TSPacket.byteCount
            index = TransportStreamIndex(
                FrameScanner(raw, distance: distance, makeFilter: indexing.makeFilter))
        }
        bytes = raw.canSeek && raw.seek(to: 0) ? raw : ReplayedBytes(head, then: raw)
        if let spacing { bytes = InnerPackets(of: bytes, from: spacing.first, distance: spacing.distance) }
        // Whole packets in front of the first good one are damaged ones.
        cutByteCount = (first ?? 0) % TSPacket.byteCount
    }

    /// Which program an index is made of.
    struct Indexing {
        /// `nil` for the main one.
        var makeFilter: (() -> any TransportStreamFilter)?
    }

    /// How it is shown while it plays.
    var entry: PlayingEntry {
        var entry = PlayingEntry(location: name)
        entry.position = .microseconds(startMicroseconds)
        entry.length = index?.lengthMicroseconds.map { .microseconds($0) }
        return entry
    }

    /// Begins at the keyframe at or before `microseconds`, behind the tables. Returns the length if the stream ends before.
    mutating func seek(to microseconds: Int64) throws(StageError) -> Int64? {
        let start = index?.start(after: microseconds)
        if case .pastEnd(let length) = start { return length }
        guard case .at(let offset, let tables, let preroll) = start, raw.seek(to: offset) else {
            throw .failure(
                "cannot start \(name) later: " + (index == nil ? "it is not seekable" : "it broke off"))
        }
        bytes = ReplayedBytes(
            tables, then: distance.map { InnerPackets(of: raw, from: 0, distance: $0) } ?? raw)
        cutByteCount = 0
        isWhole = false
        startMicroseconds = microseconds - preroll
        prerollMicroseconds = preroll
        return nil
    }
}
