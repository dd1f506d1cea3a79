import CFFmpeg

/// Corrects which pictures of a transport stream are keyframes, and foretells that for a picture that is not yet parsed.
struct KeyframeFlags {
    private var hasSeenKeyframe = false
    /// Whether the last picture with parameter sets was a keyframe, although it was no IDR picture.
    private var isOpenGOP: Bool?

    /// Takes the parser's next picture. A live output must be able to start at each keyframe by itself.
    mutating func correct(_ sample: Sample, headers: VideoHeaders.Found, isH264: Bool, isLive: Bool) {
        let hasParameters = headers.signature != nil
        if sample.isKeyframe {
            hasSeenKeyframe = true
            // The parser also marks the I-frame of a scene cut, which has no parameter sets to start with.
            if isLive, isH264, !hasParameters, !headers.restartsOrder {
                sample.packet.pointee.flags &= ~AV_PKT_FLAG_KEY
            }
        } else if !hasSeenKeyframe, hasParameters, sample.parsed.isIntra {
            // Some broadcasters send neither IDR pictures nor recovery points.
            sample.packet.pointee.flags |= AV_PKT_FLAG_KEY
        }
        if hasParameters, !headers.restartsOrder { isOpenGOP = sample.isKeyframe }
    }

    /// True when a picture with `headers` will be a keyframe; `nil` when no such picture has come yet.
    func expectsKeyframe(headers: VideoHeaders.Found) -> Bool? {
        headers.restartsOrder ? true : headers.signature == nil ? false : isOpenGOP
    }
}
