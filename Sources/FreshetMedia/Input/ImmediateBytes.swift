import FreshetCore
import FreshetWire

/// The played streams of a live transport stream, with an end marker behind each video frame (``PESEndMarker``).
final class ImmediateBytes: MediaBytes {
    /// So many scrambled packets without a clear video or audio frame mean that nothing can be played.
    private static let scrambledLimit = 1000

    private let source: PlayedStreams
    private var marker = PESEndMarker()
    private var scrambledCount = 0
    private let packets = UnsafeMutableRawBufferPointer.allocate(
        byteCount: 64 * TSPacket.byteCount, alignment: 16)

    /// The packets that `ends` give.
    init(_ ends: LiveRemuxerEnds) { source = PlayedStreams(ends) }

    deinit { packets.deallocate() }

    override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
        let size = TSPacket.byteCount
        // Each packet may become two.
        let limit = min(packets.count, buffer.count / 2 / size * size)
        let readCount = try source.read(into: .init(rebasing: packets[..<limit]))
        var count = 0
        for offset in stride(from: 0, through: readCount - size, by: size) {
            let bytes = UnsafeRawBufferPointer(rebasing: packets[offset..<offset + size])
            buffer[count..<count + size].copyBytes(from: bytes)
            count += size
            guard let packet = TSPacket(parsing: bytes.bytes) else { continue }
            countScrambled(packet, bytes: bytes.bytes)
            guard marker.isLast(packet, bytes: bytes.bytes) else { continue }
            PESEndMarker.end(after: packet, into: .init(rebasing: buffer[count..<count + size]))
            count += size
        }
        if scrambledCount >= ImmediateBytes.scrambledLimit { throw .failure("the stream is scrambled") }
        return count
    }

    private func countScrambled(_ packet: TSPacket, bytes: RawSpan) {
        if packet.scrambling != 0 {
            scrambledCount += 1
        } else if scrambledCount > 0, packet.flags.contains(.startsUnit),
            let header = PESHeader(parsing: bytes.extracting(packet.payloadOffset..<TSPacket.byteCount)),
            header.isVideo || header.isAudio
        {
            scrambledCount = 0
        }
    }
}
