import CFFmpeg
import FreshetWire

/// Compares the parameter sets at the keyframes of H.264 or HEVC in a transport stream. An encoder may change them
/// without a new PMT.
struct ParameterSetWatch {
    /// The parameter sets are within so many bytes of a keyframe's start.
    private static let byteLimit = 700

    /// True from a keyframe's first packet until its parameter sets have been compared.
    private(set) var isReading = false
    private var headers: VideoHeaders?
    private var payload: [UInt8] = []
    private var last: VideoHeaders.Found?

    /// The next packet begins a keyframe of a stream with this type in the PMT.
    mutating func beginKeyframe(streamType: UInt8) {
        let codec = streamType == 0x1B ? AV_CODEC_ID_H264 : streamType == 0x24 ? AV_CODEC_ID_HEVC : nil
        headers = codec.flatMap { VideoHeaders($0, extradata: []) }
        isReading = headers != nil
        payload.removeAll(keepingCapacity: true)
    }

    /// Takes the video's next packet, and returns the flags for what has changed.
    mutating func take(_ bytes: UnsafeRawBufferPointer) -> SidecarEntry.Flags {
        guard let packet = TSPacket(parsing: bytes.bytes), packet.flags.contains(.hasPayload), let headers
        else {
            return []
        }
        // The start code of a PES packet is none of the video's.
        let isFirst = payload.isEmpty
        let skipped = isFirst ? PESHeader(leniently: packet, bytes: bytes.bytes)?.headerByteCount ?? 0 : 0
        payload += bytes.dropFirst(packet.payloadOffset + skipped)
        let found = payload.withUnsafeBytes(headers.read)
        guard found.pictureOffset != nil || payload.count >= Self.byteLimit else { return [] }
        isReading = false
        guard found.signature != nil, let former = exchange(&last, with: found) else { return [] }
        if former.signature != found.signature { return [.newTables, .newParameterSets] }
        return former.extradata == found.extradata ? [] : .newParameterSets
    }
}
