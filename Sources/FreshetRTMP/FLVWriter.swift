/// Which FLV the demuxer reads.
package enum FLVLevel: Comparable, Sendable {
    /// FLV 10.1: H.264, AAC, MP3 and older codecs.
    case classic
    /// Also HEVC, AV1 and VP9 of Enhanced RTMP.
    case enhancedVideo
    /// Also the rest of Enhanced RTMP v2, and HEVC as codec 12.
    case enhanced
}

/// Turns the media and data messages of one publisher into an FLV stream (FLV 10.1, annex E).
struct FLVWriter {
    private static let (audioFlag, videoFlag): (UInt8, UInt8) = (4, 1)

    private let level: FLVLevel
    /// The `onMetaData` that came before the first frame.
    private var metadata: ArraySlice<UInt8>?
    private var hasHeader = false
    /// True once a data message other than the metadata has been left out.
    private(set) var hasSkippedData = false

    init(level: FLVLevel) { self.level = level }

    /// Appends `message`. Throws for a codec that the demuxer does not read.
    mutating func write(_ message: RTMPMessage, into bytes: inout [UInt8]) throws(RTMPError) {
        switch message.kind {
        case .data, .amf3Data: takeData(message.amf)
        case .audio, .video:
            if message.payload.isEmpty { return }
            try check(message)
            if !hasHeader { writeHeader(into: &bytes) }
            FLVWriter.writeTag(message, into: &bytes)
        default: break
        }
    }

    /// Later metadata is left out: FFmpeg would make a subtitle track of it.
    private mutating func takeData(_ data: ArraySlice<UInt8>) {
        var (body, rest) = (data, data.prefix(AMFValue.byteLimit))
        var name = AMFValue.read(&rest)?.text
        if name == "@setDataFrame" {
            body = data[rest.startIndex...]
            name = AMFValue.read(&rest)?.text
        }
        if name == "onMetaData" {
            if !hasHeader { metadata = body }
        } else if name != "@clearDataFrame", name != "|RtmpSampleAccess" {
            hasSkippedData = true
        }
    }

    /// The flags announce the tracks that the metadata describes, so that the demuxer waits for no others.
    private mutating func writeHeader(into bytes: inout [UInt8]) {
        hasHeader = true
        var flags: UInt8 = 0
        for member in AMFValue.values(in: metadata ?? []).dropFirst().first?.members ?? [] {
            if member.name.hasPrefix("audio") { flags |= FLVWriter.audioFlag }
            if member.name.hasPrefix("video") || member.name == "width" { flags |= FLVWriter.videoFlag }
        }
        bytes += Array("FLV".utf8) + [1, flags, 0, 0, 0, 9, 0, 0, 0, 0]
        if let metadata = metadata.take() {
            FLVWriter.writeTag(RTMPMessage(kind: .data, payload: metadata), into: &bytes)
        }
    }

    private static func writeTag(_ message: RTMPMessage, into bytes: inout [UInt8]) {
        bytes.append(message.kind?.rawValue ?? 0)
        bytes.append(message.payload.count, byteCount: 3)
        bytes.append(message.timestamp, byteCount: 3)
        bytes.append(message.timestamp >> 24, byteCount: 1)
        bytes.append(0, byteCount: 3)
        bytes += message.payload
        bytes.append(11 + message.payload.count, byteCount: 4)
    }

    private func check(_ message: RTMPMessage) throws(RTMPError) {
        guard let (codec, needed) = FLVWriter.extendedCodec(of: message), needed > level else { return }
        throw RTMPError(
            "it sends \(codec), which FFmpeg before \(needed == .enhanced ? "8.0" : "6.1") cannot read from RTMP; "
                + "send H.264 and AAC, or use SRT")
    }

    /// What a message has beyond FLV 10.1.
    private static func extendedCodec(of message: RTMPMessage) -> (name: String, level: FLVLevel)? {
        var rest = message.payload
        guard let first = rest.popFirst() else { return nil }
        if message.kind == .audio { return first >> 4 == 9 ? ("Enhanced RTMP audio", .enhanced) : nil }
        if first < 0x80 { return first & 15 == 12 ? ("HEVC as codec 12", .enhanced) : nil }
        switch first & 15 < 6 ? rest.takeNumber(byteCount: 4) : nil {
        case 0x6876_6331: return ("HEVC", .enhancedVideo)  // hvc1
        case 0x6176_3031: return ("AV1", .enhancedVideo)  // av01
        case 0x7670_3039: return ("VP9", .enhancedVideo)  // vp09
        // A command frame has no codec.
        default: return first >> 4 == 0xD ? nil : ("Enhanced RTMP v2 video", .enhanced)
        }
    }
}
