import FreshetCore
import FreshetWire
import Glibc

/// A segment that a crash, a power cut or a full disk has ended, perhaps in the middle of a write or with zeros.
struct CutShortFile: ~Copyable {
    private typealias SegmentSize = (sizeField: Range<Int64>, end: Int64)

    /// The IDs of Matroska elements (RFC 9559).
    private static let ebml: UInt32 = 0x1A45_DFA3
    private static let segment: UInt32 = 0x1853_8067
    private static let cluster: UInt32 = 0x1F43_B675
    /// A movie box may end with a few zeros of its own.
    private static let movieZeroLimit: Int64 = 16

    private let descriptor: Int32
    private let byteCount: Int64

    init?(path: String) {
        let descriptor = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        self.descriptor = descriptor
        byteCount = Int64(stat.of(descriptor: descriptor)?.st_size ?? 0)
    }

    deinit { close(descriptor) }

    /// Cuts off what follows its last whole packet, fragment or cluster, and waits until it is on the disk. Returns false,
    /// and changes nothing, if it has none.
    func makeWhole() -> Bool {
        let end = endWithoutZeros
        let head = read(at: 0, count: 8)
        var whole = end
        if head[0] == TSPacket.syncByte {
            whole -= end % Int64(TSPacket.byteCount)
        } else if BoxHeader(head.span.bytes.uint64(at: 0)).kind == .fileType {
            whole = endOfFragments(before: end)
        } else if head.span.bytes.uint32(at: 0) == CutShortFile.ebml {
            let found = findClusters(before: end)
            whole = found.end
            if whole > 0, let segment = found.segment, segment.end > whole, !clearSize(at: segment.sizeField)
            {
                return false
            }
        } else if end < head.count {
            return false
        }
        return whole > 0 && (whole == byteCount || ftruncate(descriptor, off_t(whole)) == 0)
            && fsync(descriptor) == 0
    }

    /// Cuts off the beginning of an MP4 fragment that has no media data yet. FFmpeg would refuse the whole file for it.
    func dropPartialHeader() {
        guard box(at: 0).kind == .fileType else { return }
        let whole = endOfFragments(before: byteCount)
        if whole > 0, whole + box(at: whole).size + 8 > byteCount { ftruncate(descriptor, off_t(whole)) }
    }

    private func box(at position: Int64) -> BoxHeader { BoxHeader(number(at: position)) }

    private func number(at position: Int64) -> UInt64 {
        let bytes = read(at: position, count: 8)
        return bytes.span.bytes.uint64(at: 0)
    }

    /// Bytes behind the file's end are zeros.
    private func read(at position: Int64, count: Int) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        _ = pread(descriptor, &bytes, count, off_t(position))
        return bytes
    }

    private var endWithoutZeros: Int64 {
        var end = byteCount
        while end > 0 {
            let start = max(0, end - 65_536)
            if let last = read(at: start, count: Int(end - start)).lastIndex(where: { $0 != 0 }) {
                return start + Int64(last) + 1
            }
            end = start
        }
        return 0
    }

    /// Media data is of use only with the movie box, which precedes fragments and follows the data of a plain file.
    private func endOfFragments(before end: Int64) -> Int64 {
        var position: Int64 = 0
        var whole: Int64 = 0
        var seen: Set<BoxHeader.Kind?> = []
        while true {
            let box = box(at: position)
            let size = box.size == 1 ? Int64(clamping: number(at: position + 8)) : box.size
            let limit = box.kind == .movie ? min(byteCount, end + CutShortFile.movieZeroLimit) : end
            guard size >= BoxHeader.byteCount, size <= limit - position else { return whole }
            position += size
            seen.insert(box.kind)
            let ends = [.movie, .mediaData, .fragmentIndex].contains(box.kind)
            if ends, seen.isSuperset(of: [.movie, .mediaData]) { whole = position }
        }
    }

    /// Writes the value for an unknown size (RFC 8794 §6.2), since players report a file that is shorter than it says.
    private func clearSize(at field: Range<Int64>) -> Bool {
        var bytes = [UInt8](repeating: 0xFF, count: field.count)
        bytes[0] >>= field.count - 1
        return pwrite(descriptor, bytes, bytes.count, off_t(field.lowerBound)) == bytes.count
    }

    /// Where the last whole element from the first cluster on ends, and what the Segment element says of its own size.
    private func findClusters(before end: Int64) -> (end: Int64, segment: SegmentSize?) {
        var position: Int64 = 0
        var whole: Int64 = 0
        var segment: SegmentSize?
        while true {
            let header = read(at: position, count: 17)
            // The leading zeros of an ID or a size tell its length (RFC 8794 §4).
            let idCount = header[0].leadingZeroBitCount + 1
            let sizeCount = header[idCount].leadingZeroBitCount + 1
            guard idCount <= 4, sizeCount <= 8 else { return (whole, segment) }
            let id = header.span.bytes.uint32(at: 0)
            let marked = header[idCount..<idCount + sizeCount].reduce(0 as Int64) { $0 << 8 | Int64($1) }
            position += Int64(idCount + sizeCount)
            let size = marked & (1 << (7 * sizeCount) - 1)
            if id == CutShortFile.segment {
                segment = (sizeField: position - Int64(sizeCount)..<position, end: position + size)
                continue
            }
            position += size
            guard position <= end else { return (whole, segment) }
            if id == CutShortFile.cluster || whole > 0 { whole = position }
        }
    }
}
