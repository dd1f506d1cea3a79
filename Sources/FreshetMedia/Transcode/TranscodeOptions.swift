import CFFmpeg
package import FreshetCore

/// Which tracks are re-encoded, and at what bit rates.
package struct TranscodeOptions: Sendable {
    /// Which tracks.
    package enum Mode: String, Sendable, CaseIterable {
        /// Those that the container cannot carry, and those that differ from the rest of their playlist.
        case auto
        case off
        /// All video and audio.
        case all
    }

    package let mode: Mode
    /// Bits per second of each re-encoded track; `nil` for a rate that fits the source.
    let videoRate: Int?
    let audioRate: Int?
    /// What video is scaled to; `nil` keeps its size.
    package var size: PictureSize?
    /// The DVB subtitles that are drawn into the video, and not passed on.
    package var burnedLanguage: Language?
    /// True when only audio is re-encoded.
    var keepsVideo = false
    private var prefersAAC = false

    /// The bit rates that video can have.
    static let videoRates = 16_000...500_000_000
    /// Re-encodes only what must be.
    package static let auto = TranscodeOptions(unchecked: .auto)
    /// Re-encodes only audio: what the container cannot carry, and all but AAC in a stream that has AAC too.
    static var audioIfNeeded: TranscodeOptions {
        var options = auto
        options.keepsVideo = true
        options.prefersAAC = true
        return options
    }
    /// Re-encodes nothing.
    package static let off = TranscodeOptions(unchecked: .off)

    private init(unchecked mode: Mode) {
        self.mode = mode
        (videoRate, audioRate) = (nil, nil)
    }

    /// Fails for a rate that is out of range, or that `mode` has no use for.
    package init(_ mode: Mode, videoRate: Int? = nil, audioRate: Int? = nil) throws(StageError) {
        if mode == .off, videoRate != nil || audioRate != nil {
            throw .usage(
                "video-rate and audio-rate are for re-encoded tracks; they cannot go with transcode off")
        }
        if let videoRate, !TranscodeOptions.videoRates.contains(videoRate) {
            throw .usage("video-rate must be from 16k to 500M bits per second, not \(videoRate)")
        }
        if let audioRate, !(8000...640_000).contains(audioRate) {
            throw .usage("audio-rate must be from 8k to 640k bits per second, not \(audioRate)")
        }
        self.mode = mode
        self.videoRate = videoRate
        self.audioRate = audioRate
    }

    /// The numbers of the tracks of `format` to re-encode for `container`.
    func tracks(of format: MediaFormat, for container: MediaContainer) -> [Int] {
        if mode == .off { return [] }
        var wanted = format.tracks.indices.filter {
            let track = format.tracks[$0]
            let isWanted =
                track.isAudio
                || (track.isVideo && !track.isAttachedPicture && !container.isAudioOnly && !keepsVideo)
            return isWanted && track.isKnown
        }
        if container.isElementary {
            // It holds one track: the main one, or another of its identity that can be copied.
            let main = TrackIdentity.main(among: wanted.map { format.tracks[$0] })
            let alike = format.mainAudioFirst.filter {
                wanted.contains($0) && format.tracks[$0].identity == main?.identity
            }
            wanted = (alike.first { container.carries(format.tracks[$0]) } ?? alike.first).map { [$0] } ?? []
        }
        return wanted.filter {
            let track = format.tracks[$0]
            let needsAAC = prefersAAC && format.medium.hasAAC && track.aacFraming == nil
            let differs = container.isTransportStream && track.attributes.list?.matches(track) == false
            return
                (mode == .all || needsAAC || differs || TranscodeOptions.isNeeded(for: track, in: container))
                && Decoder.exists(for: track.codec, track.ffmpeg)
        }
    }

    /// True when `container` cannot show a copy of `track` as the input does.
    static func isNeeded(for track: MediaTrack, in container: MediaContainer) -> Bool {
        !container.carries(track) || isCut(track) || isTurned(track, in: container)
    }

    /// True for video whose rotation `container` would lose.
    static func isTurned(_ track: MediaTrack, in container: MediaContainer) -> Bool {
        track.orientation != .upright && !container.keepsRotation
    }

    /// True for video of which a copy would show more than half a second that an edit list hides.
    static func isCut(_ track: MediaTrack) -> Bool { track.attributes.hiddenMicroseconds > 500_000 }

    /// What to tell when a rate was given and `encoded` has no track of its kind; `nil` when there is nothing.
    func unusedRates(encoded: [MediaTrack]) -> String? {
        let unused =
            (videoRate != nil && !encoded.contains(where: \.isVideo) ? ["video"] : [])
            + (audioRate != nil && !encoded.contains(where: \.isAudio) ? ["audio"] : [])
        if unused.isEmpty { return nil }
        return unused.map { "--\($0)-rate" }.joined(separator: " and ")
            + " \(unused.count == 1 ? "has" : "have") no effect: no \(unused.joined(separator: " or ")) is re-encoded"
            + (mode == .all ? "" : "; add --transcode all")
    }
}
