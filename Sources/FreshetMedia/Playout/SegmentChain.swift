import FreshetCore

/// The bytes of a transport stream file, and then those of each file that continues it.
///
/// A recording is cut into segments in front of a keyframe. Audio that is stored after its video, and even half a PES
/// packet, is then in the next segment. So the segments are demuxed as one stream.
final class SegmentChain: MediaBytes {
    /// Opens the next file if it continues the stream with this index.
    typealias Opener = (TransportStreamIndex) -> TransportStreamInput?

    private var segment: TransportStreamInput
    private let openNext: Opener

    init(_ first: TransportStreamInput, openNext: @escaping Opener) {
        segment = first
        self.openNext = openNext
    }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        while true {
            let count = try segment.bytes.read(into: buffer)
            guard count == 0, let next = segment.index.flatMap(openNext) else { return count }
            segment = next
        }
    }

    /// Nothing is waited for, as in any file.
    override var canSeek: Bool { true }
}
