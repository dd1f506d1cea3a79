package import FreshetCore

extension Delivery {
    /// Protocols whose senders keep to real time.
    private static let realTimeSchemes: Set<String> = [
        "rist", "rtmp", "rtmpe", "rtmps", "rtmpt", "rtmpts", "rtp", "rtsp", "rtsps", "sap", "srt",
        "srtp", "udp",
    ]
    /// Containers and capture devices that do, by the first of FFmpeg's names for them.
    private static let realTimeFormats: Set<String> = [
        "alsa", "decklink", "fbdev", "iec61883", "jack", "kmsgrab", "libdc1394", "mpjpeg", "openal", "oss",
        "pulse", "sdp", "sndio", "video4linux2", "x11grab",
    ]
    /// Formats that give data ahead of its time, however they are reached.
    private static let storedFormats: Set<String> = ["concat", "dash", "hls", "lavfi"]

    /// True for a source that may be live and is no local program.
    package var isFromNetwork: Bool { self == .server || self == .realTime }

    /// How an input of unknown length delivers. `scheme` is `nil` for a path; `formatName` is FFmpeg's.
    init(scheme: String?, formatName: String) {
        let format = String(formatName.prefix { $0 != "," })
        let isPipe = scheme.map { ["file", "pipe", "fd"].contains($0) } ?? true
        if Delivery.storedFormats.contains(format) {
            self = .stored
        } else if isPipe, format == "mpjpeg" {
            self = .pipe
        } else if Delivery.realTimeFormats.contains(format) || Delivery.realTimeSchemes.contains(scheme ?? "")
        {
            self = .realTime
        } else {
            self = isPipe ? .pipe : .server
        }
    }
}
