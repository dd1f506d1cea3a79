import FreshetCore
import FreshetWire

/// The packets of a transport stream that has other bytes between them, without those: M2TS has a time code in front of
/// each packet, a capture of DVB may have an error-correcting code after each.
///
/// Where the packets lose their distance, as at a cut, what is in none is left out.
final class InnerPackets: MediaBytes {
    private static let byteCount = TSPacket.byteCount
    private let outer: MediaBytes
    private let first: Int
    private let distance: Int
    private let storage = UnsafeMutableRawBufferPointer.allocate(byteCount: 32 * 1024, alignment: 64)
    /// Where the next packet begins in `storage`; behind `end` where that has not come yet.
    private var start: Int
    private var end = 0
    private var isAtEnd = false

    /// The packets of `outer` from byte `first` on, each `distance` bytes behind the one before.
    init(of outer: MediaBytes, from first: Int, distance: Int) {
        self.outer = outer
        self.first = first
        self.distance = distance
        start = first
    }

    deinit { storage.deallocate() }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        var count = give(into: buffer)
        while count == 0 && !isAtEnd {
            try refill()
            count = give(into: buffer)
        }
        return count
    }

    override func isReady(within milliseconds: Int32) throws(StageError) -> Bool {
        if hasPacket { return true }
        return try outer.isReady(within: milliseconds)
    }

    override func seek(to position: Int64) -> Bool {
        guard position == 0, outer.seek(to: 0) else { return false }
        start = first
        end = 0
        isAtEnd = false
        return true
    }

    override var canSeek: Bool { outer.canSeek }

    /// A packet is known by the two behind it.
    private var hasPacket: Bool { end - start > (isAtEnd ? 0 : 2 * distance) }

    private func give(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        var given = 0
        while hasPacket, buffer.count - given >= InnerPackets.byteCount {
            guard isPacket() else {
                start += 1
                continue
            }
            let count = min(InnerPackets.byteCount, end - start)
            buffer[given..<given + count].copyBytes(from: storage[start..<start + count])
            given += count
            start += distance
        }
        return given
    }

    /// True when most of the sync bytes are there: one may be damaged.
    private func isPacket() -> Bool {
        var (wanted, found) = (0, 0)
        for offset in stride(from: start, to: min(end, start + 3 * distance), by: distance) {
            wanted += 1
            if storage[offset] == TSPacket.syncByte { found += 1 }
        }
        return found * 2 >= wanted
    }

    private func refill() throws(StageError) {
        let rest = UnsafeRawBufferPointer(rebasing: storage[min(start, end)..<end])
        storage.copyMemory(from: rest)
        start = max(0, start - end)
        end = rest.count
        let count = try outer.read(into: UnsafeMutableRawBufferPointer(rebasing: storage[end...]))
        end += count
        if count == 0 { isAtEnd = true }
    }
}
