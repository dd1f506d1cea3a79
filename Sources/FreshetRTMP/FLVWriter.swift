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

    private var audio: TrackFilter
    private var video: TrackFilter
    /// The `onMetaData` that came before the first frame.
    private var metadata: ArraySlice<UInt8>?
    private var hasHeader = false
    /// True once a data message other than the metadata has been left out.
    private var hasSkippedData = false

    init(level: FLVLevel) {
        audio = TrackFilter(level: level)
        video = TrackFilter(level: level)
    }

    /// Appends `message`, and adds to the `notices` for the log. Throws for a codec that the demuxer does not read.
    mutating func write(_ message: RTMPMessage, into bytes: inout [UInt8], notices: inout [String])
        throws(RTMPError)
    {
        switch message.kind {
        case .data, .amf3Data: takeData(message.amf, notices: &notices)
        case .audio, .video:
            if message.payload.isEmpty { return }
            let passes =
                try message.kind == .audio
                ? audio.passes(message, notices: &notices) : video.passes(message, notices: &notices)
            guard passes else { return }
            if !hasHeader { writeHeader(into: &bytes) }
            FLVWriter.writeTag(message, into: &bytes)
        default: break
        }
    }

    /// Later metadata is left out: FFmpeg would make a subtitle track of it.
    private mutating func takeData(_ data: ArraySlice<UInt8>, notices: inout [String]) {
        var (body, rest) = (data, data.prefix(AMFValue.byteLimit))
        var name = AMFValue.read(&rest)?.text
        if name == "@setDataFrame" {
            body = data[rest.startIndex...]
            name = AMFValue.read(&rest)?.text
        }
        if name == "onMetaData" {
            if !hasHeader { metadata = body }
        } else if name != "@clearDataFrame", name != "|RtmpSampleAccess", !hasSkippedData {
            notices.append("sends data messages, such as cue points, which are left out")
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

}
