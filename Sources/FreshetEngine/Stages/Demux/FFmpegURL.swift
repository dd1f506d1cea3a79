internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// What the stages that open URLs through FFmpeg share.
enum FFmpegURL {
    /// Refuses an SRT or RTMP URL with an option that this FFmpeg would ignore. An RTMP URL's key is masked from now on.
    static func check(_ url: String) throws(StageError) {
        try FFmpegURLOptions.check(url, hasGenericParser: FFmpegVersion.hasGenericURLParser)
        maskStreamKey(of: url)
    }

    /// The last part of an RTMP path is the stream key. The query is part of it.
    static func maskStreamKey(of url: String) {
        guard url.prefix(4).lowercased() == "rtmp", let parts = try? URLParts(url), parts.scheme != nil,
            let slash = parts.path.lastIndex(of: "/")
        else { return }
        SafeText.learn(secret: String(parts.path[slash...].dropFirst()))
        if parts.query != "listen=1" { SafeText.learn(secret: String(parts.query)) }
    }

    /// Gives FFmpeg the `interface=` of a single stream URL under its own name. Returns a notice for each stream URL in
    /// `options` with further options that FFmpeg ignores.
    static func translateStreamOptions(in options: inout MediaInput.Options) -> [String] {
        var notices: [String] = []
        for location in ([options.location] + options.furtherLocations).filter(
            URLParts.Schemes.datagram.contains)
        {
            guard let parts = try? URLParts(location) else { continue }
            var ignored = StreamURLOptions.unknownToFFmpeg(in: parts)
            if options.furtherLocations.isEmpty, parts.scheme != "rist", !parts.host.contains(":"),
                let index = ignored.firstIndex(where: { $0.key == "interface" }),
                let address = (try? NetworkInterface.named(String(ignored[index].value)))?.address(of: .ipv4)
            {
                options.settings.insert(("localaddr", address.host), at: 0)
                ignored.remove(at: index)
            }
            if ignored.isEmpty { continue }
            let names = ignored.map { $0.key + "=" }.joined(separator: " and ")
            notices.append("FFmpeg opens \(parts.origin), and ignores its \(names)")
        }
        return notices
    }

    /// A log for the connections to `url`; `nil` unless it is an SRT URL.
    static func log(for url: String) -> SRTLog? {
        guard let parts = try? URLParts(url), parts.scheme == "srt" else { return nil }
        return SRTLog(listenerPort: URLParts.isListener(url) ? try? parts.port(from: 1) : nil)
    }
}
