import FreshetCore
import FreshetWire
import Glibc

/// A segment that a crash, a power cut or a full disk has ended, perhaps in the middle of a write or with zeros.
struct CutShortFile: ~Copyable {
    private typealias SegmentSize = (sizeField: Range<Int64>, end: Int64)

    /// The types of MP4 boxes (ISO/IEC 14496-12), and the IDs of Matroska elements (RFC 9559).
    private static let fileType: UInt32 = 0x6674_7970
    private static let movie: UInt32 = 0x6D6F_6F76
    private static let mediaData: UInt32 = 0x6D64_6174
    private static let fragmentIndex: UInt32 = 0x6D66_7261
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
        } else if head.span.bytes.uint32(at: 4) == CutShortFile.fileType {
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
        let head = read(at: 0, count: 8)
        guard head.span.bytes.uint32(at: 4) == CutShortFile.fileType else { return }
        let whole = endOfFragments(before: byteCount)
        let header = read(at: whole, count: 8)
        if whole > 0, whole + Int64(header.span.bytes.uint32(at: 0)) + 8 > byteCount {
            ftruncate(descriptor, off_t(whole))
        }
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
        var seen: Set<UInt32> = []
        while true {
            let header = read(at: position, count: 16)
            let type = header.span.bytes.uint32(at: 4)
            let shortSize = header.span.bytes.uint32(at: 0)
            let size = shortSize == 1 ? Int64(clamping: header.span.bytes.uint64(at: 8)) : Int64(shortSize)
            let limit = type == CutShortFile.movie ? min(byteCount, end + CutShortFile.movieZeroLimit) : end
            guard size >= 8, size <= limit - position else { return whole }
            position += size
            seen.insert(type)
            let ends = [CutShortFile.movie, CutShortFile.mediaData, CutShortFile.fragmentIndex].contains(type)
            if ends, seen.isSuperset(of: [CutShortFile.movie, CutShortFile.mediaData]) { whole = position }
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
