internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// What the stages that open URLs through FFmpeg share.
enum FFmpegURL {
    /// Refuses an SRT or RTMP URL with an option that this FFmpeg would ignore. An RTMP URL's key is masked from now on.
    static func check(_ url: String) throws(StageError) {
        try FFmpegURLOptions.check(url, hasGenericParser: FFmpegVersion.hasGenericURLParser)
        // The last part of an RTMP path is the stream key. The query is part of it.
        guard let parts = try? URLParts(url), parts.scheme?.hasPrefix("rtmp") == true,
            let slash = parts.path.lastIndex(of: "/")
        else { return }
        SafeText.learn(secret: String(parts.path[slash...].dropFirst()))
        if parts.query != "listen=1" { SafeText.learn(secret: String(parts.query)) }
    }

    /// A log for the connections to `url`; `nil` unless it is an SRT URL.
    static func log(for url: String) -> SRTLog? {
        guard let parts = try? URLParts(url), parts.scheme == "srt" else { return nil }
        return SRTLog(listenerPort: URLParts.isListener(url) ? try? parts.port(from: 1) : nil)
    }
}
