internal import FreshetCore
internal import FreshetNet
internal import FreshetWire
internal import Glibc

/// One file of a cache: an index of 1024 entries, then 1024 slots. A packet's sequence number decides its file and slot.
///
/// A packet is written before its entry, and the entry has the packet's checksum, so a crash at any moment leaves no bad
/// packet behind. The layout is in docs/internals/cache.md.
final class ChunkFile {
    static let slotCount: Int64 = 1024
    static let slotByteCount = 1536
    private static let entryByteCount = 16
    private static let indexByteCount = Int(slotCount) * entryByteCount
    /// The size of a full file.
    static let byteCount = indexByteCount + Int(slotCount) * slotByteCount

    /// What the index says of a packet.
    struct Entry {
        let number: Int64
        let byteCount: Int
        /// The RTP timestamp.
        let timestamp: UInt32
    }

    let epoch: UInt32
    /// The first sequence number, divided by ``slotCount``.
    let chunk: Int64
    private let descriptor: Descriptor

    /// Opens the file at `path` with the `open` flags given; `nil` when that fails, with `errno` set.
    init?(_ path: String, epoch: UInt32, chunk: Int64, flags: Int32) {
        let number = open(path, flags | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW, 0o644)
        guard number >= 0 else { return nil }
        descriptor = Descriptor(taking: number)
        self.epoch = epoch
        self.chunk = chunk
    }

    private func entryOffset(_ number: Int64) -> Int {
        Int(number % ChunkFile.slotCount) * ChunkFile.entryByteCount
    }

    private func slotOffset(_ number: Int64) -> Int {
        ChunkFile.indexByteCount + Int(number % ChunkFile.slotCount) * ChunkFile.slotByteCount
    }

    /// Ties checksums to the format, the epoch and the number, so that a packet in a wrong place fails them too.
    private func hash(_ number: Int64) -> SipHash {
        SipHash(key: SipKey(low: UInt64(CacheFolder.version) << 32 | UInt64(epoch), high: UInt64(number)))
    }

    /// The first half of an entry: the length, a check of this half, and the timestamp.
    private func head(_ entry: Entry) -> UInt64 {
        let fields = UInt64(entry.byteCount) << 48 | UInt64(entry.timestamp)
        var check = hash(entry.number)
        check.combine(fields)
        return fields | (check.tag() & 0xFFFF) << 32
    }

    private func entry(_ word: UInt64, number: Int64) -> Entry? {
        let entry = Entry(
            number: number, byteCount: Int(word >> 48), timestamp: UInt32(truncatingIfNeeded: word))
        let fits = (RTPHeader.fixedByteCount...ChunkFile.slotByteCount).contains(entry.byteCount)
        return fits && head(entry) == word ? entry : nil
    }

    /// SipHash-2-4 of `packet`.
    private func checksum(_ packet: UnsafeRawBufferPointer, number: Int64) -> UInt64 {
        var hash = hash(number)
        var offset = 0
        while offset + 8 <= packet.count {
            hash.combine(UInt64(littleEndian: packet.loadUnaligned(fromByteOffset: offset, as: UInt64.self)))
            offset += 8
        }
        let tail = packet[offset...].reversed().reduce(0 as UInt64) { $0 << 8 | UInt64($1) }
        return hash.tag(tail: tail, count: packet.count - offset)
    }

    /// The valid entries whose slots are within the file, in order, and how many others are not empty.
    func entries() -> (valid: [Entry], damagedCount: Int) {
        var words = [UInt64](repeating: 0, count: 2 * Int(ChunkFile.slotCount))
        _ = pread(descriptor.number, &words, ChunkFile.indexByteCount, 0)
        let size = lseek(descriptor.number, 0, SEEK_END)
        var (valid, damagedCount) = ([Entry](), 0)
        for slot in 0..<ChunkFile.slotCount where words[2 * Int(slot)] != 0 {
            let number = chunk * ChunkFile.slotCount + slot
            if let entry = entry(UInt64(bigEndian: words[2 * Int(slot)]), number: number),
                slotOffset(number) + entry.byteCount <= size
            {
                valid.append(entry)
            } else {
                damagedCount += 1
            }
        }
        return (valid, damagedCount)
    }

    /// Writes `packet` and its entry.
    func write(_ packet: UnsafeRawBufferPointer, _ entry: Entry) throws(Errno) {
        try write(packet, at: slotOffset(entry.number))
        let words = (head(entry).bigEndian, checksum(packet, number: entry.number).bigEndian)
        try withUnsafeBytes(of: words) { bytes throws(Errno) in
            try write(bytes, at: entryOffset(entry.number))
        }
    }

    private func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(Errno) {
        let count = pwrite(descriptor.number, bytes.baseAddress, bytes.count, offset)
        if count != bytes.count { throw Errno(count < 0 ? errno : ENOSPC) }
    }

    /// Reads packet `number` into `buffer`, and returns its length; `nil` when it is missing or damaged.
    func read(_ number: Int64, into buffer: UnsafeMutableRawBufferPointer) -> Int? {
        var words: (UInt64, UInt64) = (0, 0)
        guard pread(descriptor.number, &words, ChunkFile.entryByteCount, entryOffset(number)) > 0,
            let count = entry(UInt64(bigEndian: words.0), number: number)?.byteCount,
            pread(descriptor.number, buffer.baseAddress, count, slotOffset(number)) == count,
            checksum(UnsafeRawBufferPointer(rebasing: buffer[..<count]), number: number)
                == UInt64(bigEndian: words.1)
        else { return nil }
        return count
    }
}
