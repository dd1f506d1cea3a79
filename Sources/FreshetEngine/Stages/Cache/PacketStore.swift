internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire
internal import Glibc

/// RTP packets on disk, by epoch and sequence number: `FOLDER/EPOCH/CHUNK.chunk`. Its calls wait for the disk.
///
/// Gaps fill in place, and the oldest file is evicted first. Every packet is checked when it is read.
final class PacketStore: PacketArchive {
    /// How much a store keeps.
    struct Limits {
        /// Stream time, counted back from the newest packet through all epochs.
        var keep = Nanoseconds.seconds(30 * 60)
        /// Bytes of all files.
        var byteCount = 2 << 30
    }

    /// What became of a packet that was to be stored.
    enum Outcome {
        case stored
        /// It is held already, or is older than what the limits keep.
        case unneeded
        case dropped
    }

    private static let openFileLimit = 8
    /// A keyframe is looked for in so many packets before the time that is requested.
    private static let searchCounts: [Int64] = [512, 8192]

    /// The oldest first.
    private(set) var epochs: [StoredEpoch] = []
    /// This member's own reader has come so far. What it still needs is not evicted.
    var reader: (epoch: UInt32, number: Int64)?
    /// What the user is to be told.
    var notices: [String] = []
    private let folder: CacheFolder
    private let limits: Limits?
    private var files: [ChunkFile] = []
    /// What it stores now is only for viewers with a token.
    private var isClosed = false
    private var reported: Set<String> = []
    private let buffer = UnsafeMutableRawBufferPointer.allocate(
        byteCount: ChunkFile.slotByteCount, alignment: 8)

    /// Reads the indexes in `folder`. Without `limits` the store is read-only.
    init(_ folder: CacheFolder, limits: Limits?) {
        self.folder = folder
        self.limits = limits
        for name in CacheFolder.list(folder.path) {
            if let epoch = UInt32(name, radix: 16), path(epoch) == "\(folder.path)/\(name)" { load(epoch) }
        }
        epochs.sort { ($0.began, $0.epoch) < ($1.began, $1.epoch) }
    }

    deinit { buffer.deallocate() }

    private static func digits(_ number: Int64, count: Int) -> String {
        let text = String(number, radix: 16)
        return String(repeating: "0", count: max(0, count - text.utf8.count)) + text
    }

    private func path(_ epoch: UInt32) -> String {
        "\(folder.path)/\(PacketStore.digits(Int64(epoch), count: 8))"
    }

    private func path(_ epoch: UInt32, _ chunk: Int64) -> String {
        "\(path(epoch))/\(PacketStore.digits(chunk, count: 8)).chunk"
    }

    private func load(_ epoch: UInt32) {
        var stored = StoredEpoch(epoch: epoch)
        let info = openInfo(epoch, O_RDONLY)
        if info >= 0 {
            stored.info = CacheFolder.read(info)
            close(info)
        }
        let names = CacheFolder.list(path(epoch)).filter { $0.hasSuffix(".chunk") }
        for chunk in names.compactMap({ Int64($0.dropLast(6), radix: 16) }).sorted() {
            guard (0..<FeedRecord.numberLimit / ChunkFile.slotCount).contains(chunk) else { continue }
            guard let (valid, damagedCount) = file(epoch, chunk)?.entries() else {
                report("cannot read \(path(epoch, chunk)): \(Errno(errno))", once: "read")
                continue
            }
            for entry in valid { stored.note(entry) }
            if damagedCount > 0 { noteDamage() }
            // A file without a packet would never be evicted.
            if valid.isEmpty, limits != nil { remove(epoch, chunk) }
        }
        if !stored.chunks.isEmpty { epochs.append(stored) }
    }

    private func openInfo(_ epoch: UInt32, _ flags: Int32) -> Int32 {
        let path = "\(path(epoch))/info"
        return allows(path) ? open(path, flags | O_CLOEXEC | O_NONBLOCK, 0o644) : -1
    }

    /// False, with a notice and `errno` set, when the folder's rule refuses `path`.
    private func allows(_ path: String) -> Bool {
        do { try folder.rule.check(path, for: .output) } catch {
            report("cannot use the cache: \(error.message)", once: "rule")
            errno = EACCES
            return false
        }
        return true
    }

    private func report(_ text: String, once kind: String) {
        if reported.insert(kind).inserted { notices.append(text) }
    }

    private func noteDamage() {
        report("the cache \(folder.path) has damaged packets; they are left out", once: "damage")
    }

    private func file(_ epoch: UInt32, _ chunk: Int64, creates: Bool = false) -> ChunkFile? {
        if let open = files.last(where: { $0.epoch == epoch && $0.chunk == chunk }) { return open }
        let flags = limits == nil ? O_RDONLY : O_RDWR | (creates ? O_CREAT : 0)
        guard allows(path(epoch, chunk)),
            let file = ChunkFile(path(epoch, chunk), epoch: epoch, chunk: chunk, flags: flags)
        else {
            return nil
        }
        if files.count == PacketStore.openFileLimit { files.removeFirst() }
        files.append(file)
        return file
    }

    private func remove(_ epoch: UInt32, _ chunk: Int64) {
        files.removeAll { $0.epoch == epoch && $0.chunk == chunk }
        if allows(path(epoch, chunk)) { unlink(path(epoch, chunk)) }
    }

    /// What is known of `epoch`.
    subscript(epoch: UInt32) -> StoredEpoch? { epochs.last { $0.epoch == epoch } }

    // MARK: Writing

    /// Says whether a channel's viewers need a token. If they do not, they get nothing that was stored while they did.
    func protect(isClosed: Bool) {
        self.isClosed = isClosed
        for position in epochs.indices {
            let former = epochs[position].info
            epochs[position].protect(isClosed: isClosed)
            if epochs[position].info != former { saveInfo(at: position) }
        }
    }

    /// The epoch has begun with the packet `first`.
    func noteOrigin(_ first: Int64, of epoch: UInt32) {
        guard let position = epochs.lastIndex(where: { $0.epoch == epoch }), epochs[position].origin == nil
        else { return }
        epochs[position].origin = first
        saveInfo(at: position)
    }

    private func saveInfo(at position: Int) {
        let info = openInfo(epochs[position].epoch, O_WRONLY | O_CREAT | O_NOFOLLOW)
        guard info >= 0 else { return }
        _ = CacheFolder.replace(info, with: epochs[position].info)
        close(info)
    }

    /// Stores an RTP packet of the stream called `stream`.
    func write(_ packet: UnsafeRawBufferPointer, epoch: UInt32, number: Int64, stream: String) -> Outcome {
        guard limits != nil, (RTPHeader.fixedByteCount...ChunkFile.slotByteCount).contains(packet.count),
            (0..<FeedRecord.numberLimit).contains(number)
        else {
            report("a packet of \(packet.count) bytes does not fit a slot of the cache", once: "size")
            return .dropped
        }
        let known = self[epoch].map {
            (has: number < $0.floor || $0.held.contains(number), file: $0.hasChunk(for: number))
        }
        if known?.has == true { return .unneeded }
        let isNewFile = known?.file != true
        if isNewFile {
            guard evict() else {
                report(
                    "the cache \(folder.path) is full of packets that are still to be played", once: "full")
                return .dropped
            }
            if number < self[epoch]?.floor ?? 0 { return .unneeded }
            if allows(path(epoch)) { mkdir(path(epoch), 0o755) }
        }
        let timestamp = UInt32(bigEndian: packet.loadUnaligned(fromByteOffset: 4, as: UInt32.self))
        let entry = ChunkFile.Entry(number: number, byteCount: packet.count, timestamp: timestamp)
        let chunk = number / ChunkFile.slotCount
        do throws(Errno) {
            guard let file = file(epoch, chunk, creates: true) else { throw Errno(errno) }
            try file.write(packet, entry)
        } catch {
            if isNewFile { remove(epoch, chunk) }
            report("cannot write to the cache \(folder.path): \(error); the stream goes on", once: "write")
            return .dropped
        }
        epochs[register(epoch, stream: stream)].note(entry)
        return .stored
    }

    /// The position of `epoch`, which is added if it is new.
    private func register(_ epoch: UInt32, stream: String) -> Int {
        let found = epochs.lastIndex { $0.epoch == epoch }
        if let found, stream.isEmpty || epochs[found].stream == stream { return found }
        if found == nil {
            var stored = StoredEpoch(epoch: epoch)
            stored.began = max(WallTime.now.nanoseconds / 1_000_000, (epochs.last?.began ?? 0) + 1)
            stored.protect(isClosed: isClosed)
            epochs.append(stored)
        }
        let position = found ?? epochs.count - 1
        epochs[position].stream = stream
        saveInfo(at: position)
        return position
    }

    /// Removes the oldest files that the limits do not keep; false when there is no space for another file.
    private func evict() -> Bool {
        guard let limits else { return false }
        var duration = epochs.reduce(0) { $0 + $1.milliseconds }
        var count = epochs.reduce(0) { $0 + $1.chunks.count }
        while let epoch = epochs.first?.epoch, let oldest = epochs.first?.chunks.first?.index {
            let isFull = (count + 1) * ChunkFile.byteCount > limits.byteCount
            duration -= epochs[0].milliseconds(ofChunkAt: 0)
            guard isFull || count > 1 && duration >= limits.keep.count / 1_000_000 else { break }
            if let reader, reader.epoch == epoch, reader.number / ChunkFile.slotCount <= oldest {
                return !isFull
            }
            remove(epoch, oldest)
            epochs[0].removeOldestChunk()
            count -= 1
            guard epochs[0].chunks.isEmpty else { continue }
            if allows("\(path(epoch))/info") {
                unlink("\(path(epoch))/info")
                rmdir(path(epoch))
            }
            epochs.removeFirst()
        }
        return true
    }

    // MARK: Reading

    /// Packet `number`, valid until the next call; `nil` when it is damaged, and then it is no longer held.
    func read(epoch: UInt32, number: Int64) -> UnsafeRawBufferPointer? {
        if let count = file(epoch, number / ChunkFile.slotCount)?.read(number, into: buffer) {
            return UnsafeRawBufferPointer(rebasing: buffer[..<count])
        }
        if let position = epochs.lastIndex(where: { $0.epoch == epoch && $0.held.contains(number) }) {
            epochs[position].held.remove(contentsOf: number..<number + 1)
            noteDamage()
        }
        return nil
    }

    func held(of epoch: UInt32) -> RangeSet<Int64> { self[epoch]?.held ?? RangeSet() }

    func append(epoch: UInt32, number: Int64, to message: inout [UInt8]) -> Bool {
        guard let packet = read(epoch: epoch, number: number) else { return false }
        FeedRecord.appendHeader(number: number, byteCount: packet.count, to: &message)
        message.append(contentsOf: packet)
        return true
    }

    /// Where a decoder can start at least `back` milliseconds before the newest packet; else the oldest packet.
    func seek(epoch: UInt32, back: Int64) -> Int64? {
        guard let stored = self[epoch], let holding = stored.holding else { return nil }
        var age: Int64 = 0
        for position in stored.chunks.indices.reversed() {
            age += stored.milliseconds(ofChunkAt: position)
            guard age >= back else { continue }
            let chunk = stored.chunks[position]
            let target = file(epoch, chunk.index)?.entries().valid.last {
                age - StoredEpoch.milliseconds(from: chunk.oldest.timestamp, to: $0.timestamp) >= back
            }
            return keyframe(before: max(holding.first, target?.number ?? chunk.oldest.number), in: holding)
        }
        return holding.first
    }

    private func keyframe(before target: Int64, in holding: Holding) -> Int64 {
        for count in PacketStore.searchCounts {
            var search = KeyframeSearch()
            for number in max(holding.first, holding.last - 128)...holding.last {
                if let packet = read(epoch: holding.epoch, number: number) { search.prime(packet.bytes) }
            }
            for number in min(target, max(holding.first, target - count))...target {
                if let packet = read(epoch: holding.epoch, number: number) {
                    search.note(packet.bytes, number: number)
                }
            }
            if let found = search.result { return found }
        }
        return target
    }
}
