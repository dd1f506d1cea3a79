internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// What the stages that open URLs through FFmpeg share.
enum FFmpegURL {
    /// Refuses an SRT or RTMP URL with an option that this FFmpeg would ignore.
    static func check(_ url: String) throws(StageError) {
        try FFmpegURLOptions.check(url, hasGenericParser: FFmpegVersion.hasGenericURLParser)
    }

    /// A log for the connections to `url`; `nil` unless it is an SRT URL.
    static func log(for url: String) -> SRTLog? {
        guard let parts = try? URLParts(url), parts.scheme == "srt" else { return nil }
        return SRTLog(listenerPort: URLParts.isListener(url) ? try? parts.port(from: 1) : nil)
    }
}
