import FreshetCore

/// Opens the FLV of a publisher with little probing. Frames that are probed are not lost, but they are late.
enum PublishedFLV {
    /// The signature, the version, and the flags that announce audio and video.
    private static let headByteCount = 5
    private static let (hasAudio, hasVideo): (UInt8, UInt8) = (4, 1)

    /// Opens `bytes` as `options` say. Messages call them `name`.
    static func open(_ bytes: MediaBytes, _ options: Demuxer.Options, name: String) throws(StageError)
        -> OpenedInput
    {
        var head = [UInt8](repeating: 0, count: headByteCount)
        // A server writes the header in one piece.
        let count = head.withUnsafeMutableBytes { (try? bytes.read(into: $0)) ?? 0 }
        guard count == headByteCount else { throw .failure("the publisher has sent no audio or video") }
        var options = options
        (options.formatName, options.name) = ("flv", name)
        options.settings.insert(("fpsprobesize", "3"), at: 0)
        // Probing ends early once audio and video are both described. A track that begins later is added then.
        options.analyzeMicroseconds =
            switch head[4] {
            case hasAudio | hasVideo: 3_000_000
            case hasAudio, hasVideo: 200_000
            default: 1_000_000
            }
        let demuxer = try Demuxer(FFmpeg.load(), options, bytes: ReplayedBytes(head, then: bytes))
        return OpenedInput(source: .frames(demuxer))
    }
}
