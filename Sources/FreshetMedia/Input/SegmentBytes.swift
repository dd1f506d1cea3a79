import CFFmpeg
import FreshetCore

/// A segment of HLS from a server. When its connection breaks, it is requested again and goes on where it was.
final class SegmentBytes: MediaBytes {
    /// Requests the segment again, after a wait; `nil` when it has been tried often enough.
    typealias Reopen = () -> ProtocolBytes?

    private var bytes: ProtocolBytes?
    private let reopen: Reopen
    /// A demuxer finds its way again in MPEG-TS whose end is missing. In MP4, the box that is cut must be filled up.
    private let isTransportStream: Bool
    private var boxes = BoxBoundaries()
    private var paddingCount = 0
    /// After so many nanoseconds of silence, FFmpeg gives up a response.
    private let timeout: Int64
    private var hasStalled = false
    /// How many bytes were given, and how many the present response has brought.
    private var givenCount = 0
    private var readCount = 0

    init(_ bytes: ProtocolBytes, isTransportStream: Bool, timeout: Nanoseconds, reopen: @escaping Reopen) {
        self.timeout = timeout > .zero ? timeout.count : .max
        self.bytes = bytes
        self.isTransportStream = isTransportStream
        self.reopen = reopen
    }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        while let present = bytes {
            // Not every server takes ranges.
            let repeated = givenCount - readCount
            let part =
                repeated > 0 ? UnsafeMutableRawBufferPointer(rebasing: buffer.prefix(repeated)) : buffer
            let start = SilenceTimeout.now()
            let count = try? present.read(into: part)
            hasStalled = hasStalled || SilenceTimeout.now() - start >= timeout
            readCount += count ?? 0
            if let count, count > 0 {
                if repeated > 0 { continue }
                if !isTransportStream { boxes.take(UnsafeRawBufferPointer(rebasing: buffer[..<count])) }
                givenCount += count
                return count
            }
            // Behind FFmpeg's decryption, a broken response looks like a complete one.
            let isBroken =
                cffmpeg_take_segment_faults(CFFMPEG_SEGMENT_BROKEN) != 0 || hasStalled
                || boxes.isCutShort && !MediaInterrupt.isRequested
            if count == 0, !isBroken, repeated == 0 || MediaInterrupt.isRequested { return 0 }
            bytes = nil
            (bytes, readCount, hasStalled) = (reopen(), 0, false)
            if bytes == nil {
                paddingCount = boxes.missingMediaByteCount
                cffmpeg_add_segment_faults(
                    isTransportStream || paddingCount > 0 ? CFFMPEG_SEGMENT_MISSED : CFFMPEG_SEGMENTS_STOPPED)
            }
        }
        let count = min(paddingCount, buffer.count)
        UnsafeMutableRawBufferPointer(rebasing: buffer[..<count]).initializeMemory(
            as: UInt8.self, repeating: 0)
        paddingCount -= count
        return count
    }
}

/// Follows the sizes of a segment's top-level boxes (ISO/IEC 14496-12 §4.2). libavformat reads all segments as one stream,
/// so it does not see where one ends early, and takes the next ones for its rest.
private struct BoxBoundaries {
    private static let sizes = BoxHeader.byteCount...(256 << 20)

    /// The last bytes of headers, and how many of them are the next box's.
    private var header: UInt64 = 0
    private var headerCount = 0
    private var kind: BoxHeader.Kind?
    /// What is left of the present box; `nil` once the bytes have shown to be no boxes.
    private var left: Int? = 0
    private var hasFragment = false

    /// True within a fragment of MP4.
    var isCutShort: Bool { hasFragment && left != nil && (left != 0 || kind == .fragment || headerCount > 0) }
    /// How much of that fragment's media data is still to come.
    var missingMediaByteCount: Int { hasFragment && kind == .mediaData ? left ?? 0 : 0 }

    mutating func take(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes[...]
        while let left, !rest.isEmpty {
            self.left = max(0, left - rest.count)
            rest = rest.dropFirst(left)
            guard let byte = rest.popFirst() else { return }
            (header, headerCount) = (header << 8 | UInt64(byte), (headerCount + 1) % BoxHeader.byteCount)
            guard headerCount == 0 else { continue }
            let box = BoxHeader(header)
            self.left = Self.sizes.contains(Int(box.size)) ? Int(box.size) - BoxHeader.byteCount : nil
            kind = box.kind
            if kind == .fragment { hasFragment = true }
        }
    }
}
