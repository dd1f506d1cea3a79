import CFFmpeg
import FreshetCore

/// A segment of HLS from a server. When its connection breaks, it is requested again and goes on where it was.
final class SegmentBytes: MediaBytes {
    /// Requests the segment again, after a wait; `nil` when it has been tried often enough.
    typealias Reopen = () -> ProtocolBytes?

    private var bytes: ProtocolBytes?
    private let reopen: Reopen
    /// A demuxer finds its way again in MPEG-TS whose end is missing, but not in MP4.
    private let isTransportStream: Bool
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
                givenCount += count
                return count
            }
            // Behind FFmpeg's decryption, a broken response looks like a complete one.
            let isBroken = cffmpeg_take_segment_faults(CFFMPEG_SEGMENT_BROKEN) != 0 || hasStalled
            if count == 0, !isBroken, repeated == 0 || MediaInterrupt.isRequested { return 0 }
            bytes = nil
            (bytes, readCount, hasStalled) = (reopen(), 0, false)
            if bytes == nil {
                cffmpeg_add_segment_faults(
                    isTransportStream ? CFFMPEG_SEGMENT_MISSED : CFFMPEG_SEGMENTS_STOPPED)
            }
        }
        return 0
    }
}
