/// Decides which of a publisher's audio messages, or of its video messages, the demuxer gets.
struct TrackFilter {
    private let level: FLVLevel
    private var hasReadableTrack = false
    private var hasSkippedTrack = false
    private var hasSequenceHeader = false
    private var skippedFrameCount = 0

    init(level: FLVLevel) { self.level = level }

    /// False for a message that is left out. Throws when the demuxer does not read the main track's codec.
    mutating func passes(_ message: RTMPMessage, notices: inout [String]) throws(RTMPError) -> Bool {
        let tag = MediaTag(message)
        let kind = tag.isAudio ? "audio" : "video"
        if let (codec, needed) = tag.extendedCodec, needed > level {
            let limit = "which FFmpeg before \(needed == .enhanced ? "8.0" : "6.1") cannot read from RTMP"
            // A sequence header of the main track in another codec replaces the track that could be read.
            guard tag.isExtraTrack || hasReadableTrack && tag.role != .sequenceHeader else {
                throw RTMPError("it sends \(codec), \(limit); send H.264 and AAC, or use SRT")
            }
            if !hasSkippedTrack {
                notices.append("sends an extra \(kind) track as \(codec), \(limit); it is left out")
            }
            hasSkippedTrack = true
            return false
        }
        hasReadableTrack = true
        if hasSequenceHeader { return true }
        switch tag.role {
        case .sequenceHeader:
            hasSequenceHeader = true
            if skippedFrameCount > 0 {
                notices.append(
                    "has sent its \(kind) sequence header; frames skipped before it: \(skippedFrameCount)")
            }
        case .dependentFrame:
            if skippedFrameCount == 0 {
                notices.append("sends \(kind) without a sequence header; it is skipped until one comes")
            }
            skippedFrameCount += 1
            return false
        case .other: break
        }
        return true
    }
}
