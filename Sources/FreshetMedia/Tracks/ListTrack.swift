import CFFmpeg

/// One of the tracks that a playlist keeps from start to end, and what each entry is made to match on it.
enum ListTrack {
    /// The video has `codec`. If all of it is re-encoded, it gets `shape`; a single file has none.
    case video(codec: AVCodecID, shape: VideoShape?)
    /// The audio track with that number, from 0, has that coding.
    case audio(number: Int, AudioCoding)

    /// Tells it from the list's other tracks. The video has 0.
    var number: Int { if case .audio(let number, _) = self { number + 1 } else { 0 } }

    /// True when `track` can be copied to it.
    func matches(_ track: MediaTrack) -> Bool {
        switch self {
        case .video(let codec, _): track.codec == codec
        case .audio(_, let coding): AudioCoding(track) == coding
        }
    }
}
