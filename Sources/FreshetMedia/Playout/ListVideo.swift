import CFFmpeg
import FreshetCore

/// Chooses the video of a playlist: whether it has any, its codec, and its shape.
struct ListVideo {
    /// `nil` until the list has video.
    private(set) var codec: AVCodecID?
    /// The shape of the last video, or of the first one that will come.
    private(set) var latestShape: VideoShape?
    private var shape: VideoShape?
    private let isSteady: Bool
    private var hasLookedAhead = false

    /// Unless it `isSteady`, each video keeps its codec, and pictures get that of the video before them.
    init(isSteady: Bool) { self.isSteady = isSteady }

    /// What the video of each entry is made to match. A file that `isAlone` keeps its own shape.
    func listTrack(isAlone: Bool) -> ListTrack? {
        guard isSteady, let codec else { return nil }
        return .video(codec: codec, shape: isAlone ? nil : shape ?? .usual)
    }

    /// An entry has the video `track`.
    mutating func note(_ track: MediaTrack, _ preview: () -> PlaylistPreview) {
        latestShape = VideoShape(track)
        guard isSteady else { return codec = track.codec }
        guard codec == nil else { return }
        shape = latestShape
        // H.264 is the one codec that any machine encodes fast enough, and that every player decodes.
        let isKept = track.codec == AV_CODEC_ID_H264 || ListVideo.isShared(by: track, preview())
        codec = isKept ? track.codec : AV_CODEC_ID_H264
    }

    /// An entry is a picture.
    mutating func notePicture(_ preview: () -> PlaylistPreview) {
        lookAhead(preview)
        codec = codec ?? AV_CODEC_ID_H264
    }

    /// An entry has only audio. It gets video if the list has had any, or will have video or pictures.
    mutating func noteMusic(countsPictures: Bool, _ preview: () -> PlaylistPreview) {
        guard isSteady, lookAhead(preview), codec == nil, countsPictures else { return }
        let picture = preview().first(skipsMusic: true) { if case .picture = $0 { true } else { false } }
        if picture != nil { codec = AV_CODEC_ID_H264 }
    }

    /// Takes the codec of the first video that will come. False if that was done before, or is not needed.
    @discardableResult
    private mutating func lookAhead(_ preview: () -> PlaylistPreview) -> Bool {
        guard codec == nil, !exchange(&hasLookedAhead, with: true) else { return false }
        if let track = preview().first(skipsMusic: true, where: { $0.video != nil })?.video {
            note(track, preview)
        }
        return true
    }

    /// True when the other videos can be copied with the codec of `track`, and the remaining entries encoded in it.
    private static func isShared(by track: MediaTrack, _ preview: PlaylistPreview) -> Bool {
        func isCopied(_ other: MediaTrack) -> Bool {
            other.codec == track.codec && !TranscodeOptions.isNeeded(for: other, in: .transportStream)
        }
        let hasEncoder = Encoding.hasVideoEncoder(for: track.codec, track.ffmpeg)
        return isCopied(track)
            && preview.first(skipsMusic: hasEncoder) { $0.video.map { !isCopied($0) } ?? !hasEncoder } == nil
    }
}
