internal import FreshetCore
internal import FreshetWire

/// What a ``PacketStore`` keeps in memory of one epoch: a few bytes for each file.
struct StoredEpoch {
    /// A file, and the oldest packet in it.
    struct Chunk {
        let index: Int64
        var oldest: ChunkFile.Entry
    }

    let epoch: UInt32
    /// The stream's name; empty when it came without a tree.
    var stream = ""
    /// When the cache first saw it, in Unix milliseconds.
    var began: Int64 = 0
    /// The epoch's first packet, once that is known.
    var origin: Int64?
    /// The packets that are in the files.
    var held = RangeSet<Int64>()
    /// Packets below this number have been evicted or are withheld, and are not stored again.
    private(set) var floor: Int64 = 0
    /// The oldest first.
    private(set) var chunks: [Chunk] = []
    /// It is stored for viewers with a token. When it no longer is, the packets below `openFrom` stay theirs.
    private var isClosed = false
    private var openFrom: Int64 = 0
    private var newest: ChunkFile.Entry?
    /// All packets that were ever noted, and their bytes.
    private var noted = (count: 0, byteCount: 0)

    init(epoch: UInt32) { self.epoch = epoch }

    /// Where file `index` is in ``chunks``, or would be.
    private func position(of index: Int64) -> Int { (chunks.lastIndex { $0.index < index } ?? -1) + 1 }

    /// True when the file for packet `number` exists.
    func hasChunk(for number: Int64) -> Bool {
        let position = position(of: number / ChunkFile.slotCount)
        return position < chunks.count && chunks[position].index == number / ChunkFile.slotCount
    }

    /// A packet is in its file.
    mutating func note(_ entry: ChunkFile.Entry) {
        let index = entry.number / ChunkFile.slotCount
        let position = position(of: index)
        if position == chunks.count || chunks[position].index != index {
            chunks.insert(Chunk(index: index, oldest: entry), at: position)
        } else if entry.number < chunks[position].oldest.number {
            chunks[position].oldest = entry
        }
        if entry.number > newest?.number ?? -1 { newest = entry }
        held.insert(contentsOf: entry.number..<entry.number + 1)
        noted = (noted.count + 1, noted.byteCount + entry.byteCount)
    }

    /// Says whether its viewers need a token. If they do not, it no longer holds the packets from the time when they did.
    mutating func protect(isClosed: Bool) {
        if self.isClosed, !isClosed, let newest { openFrom = newest.number + 1 }
        self.isClosed = isClosed
        if isClosed { return }
        floor = max(floor, openFrom)
        held.remove(contentsOf: 0..<floor)
    }

    /// Forgets the oldest file.
    mutating func removeOldestChunk() {
        floor = max(floor, (chunks.removeFirst().index + 1) * ChunkFile.slotCount)
        held.remove(contentsOf: 0..<floor)
    }

    /// Milliseconds from one 90 kHz timestamp to a later one.
    static func milliseconds(from earlier: UInt32, to later: UInt32) -> Int64 {
        max(0, Int64(Int32(bitPattern: later &- earlier)) / 90)
    }

    /// Stream time from the oldest packet of the file at `position` to that of the next, or to the newest packet.
    func milliseconds(ofChunkAt position: Int) -> Int64 {
        let end =
            position + 1 < chunks.count ? chunks[position + 1].oldest : newest ?? chunks[position].oldest
        return StoredEpoch.milliseconds(from: chunks[position].oldest.timestamp, to: end.timestamp)
    }

    /// Stream time from the oldest packet to the newest. It is summed by file, since timestamps wrap.
    var milliseconds: Int64 { chunks.indices.reduce(0) { $0 + milliseconds(ofChunkAt: $1) } }

    /// The stream's mean rate; 0 until two seconds are held.
    var bytesPerSecond: Int {
        let duration = Int(milliseconds)
        guard duration >= 2000, let holding, noted.count > 0 else { return 0 }
        return Int(holding.last - holding.first) * (noted.byteCount / noted.count) / (duration / 100) * 10
    }

    /// The oldest and newest packets; `nil` when there is none.
    var holding: Holding? {
        guard let first = held.ranges.first, let last = held.ranges.last else { return nil }
        return Holding(epoch: epoch, first: first.lowerBound, last: last.upperBound - 1)
    }

    /// The content of the epoch's `info` file.
    var info: [UInt8] {
        get {
            var writer = JSONWriter()
            writer.object {
                $0.member("stream", stream)
                $0.member("began", began)
                if let origin { $0.member("origin", origin) }
                if isClosed { $0.member("closed", true) }
                if openFrom > 0 { $0.member("openFrom", openFrom) }
            }
            return writer.bytes
        }
        set {
            guard let value = try? JSONParser.parse(newValue.span.bytes),
                let fields = try? JSONFields(value, of: "info")
            else { return }
            stream = (try? fields.string("stream")) ?? ""
            began = (try? fields.integer("began", in: 0...FeedRecord.numberLimit - 1)) ?? 0
            origin = try? fields.integer("origin", in: 0...FeedRecord.numberLimit)
            isClosed = (try? fields.boolean("closed", default: false)) ?? false
            openFrom = (try? fields.integer("openFrom", in: 0...FeedRecord.numberLimit)) ?? 0
        }
    }
}
