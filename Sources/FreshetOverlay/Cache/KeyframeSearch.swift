internal import FreshetWire

/// Finds the last point where a decoder can start in a run of stored packets.
package struct KeyframeSearch {
    /// Far below any sequence number.
    private static let past: Int64 = -(1 << 53)

    private var start = StreamStart()

    /// A search that has seen nothing.
    package init() {}

    /// Shows a sample of the stream before the run, so that an audio frame is not taken for a video keyframe.
    package mutating func prime(_ packet: RawSpan) { note(packet, number: KeyframeSearch.past) }

    /// Shows the run's next RTP packet.
    package mutating func note(_ packet: RawSpan, number: Int64) {
        guard let header = RTPHeader(parsing: packet) else { return }
        start.note(packet, from: header.headerByteCount, sequence: number)
    }

    /// The packet to start with.
    package var result: Int64? { start.sequence.flatMap { $0 >= 0 ? $0 : nil } }
}
