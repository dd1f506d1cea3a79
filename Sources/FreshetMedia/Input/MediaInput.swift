import CFFmpeg
public import FreshetCore
import Glibc

/// An opened medium: whatever FFmpeg opens, from a path, standard input ("-"), a server or a device.
///
/// A transport stream, if all of it is wanted, is given as it is, bit for bit; from a local file or standard
/// input without even loading FFmpeg. Of packets of 192 or 204 bytes the 188 inside are given. Everything else
/// is taken apart into coded frames (see ``MediaFormat`` for what travels).
public struct MediaInput: ~Copyable {
    /// What to open and how.
    public struct Options: Sendable {
        /// A path, "-" for standard input, or a URL.
        public var location: String
        /// The container or device format where it must not be guessed; "" to guess. "mpegts" takes a
        /// transport stream apart instead of passing it through.
        public var formatName = ""
        /// Which streams, by FFmpeg's stream specifiers joined by ","; "" or "all" for all.
        public var streams = ""
        /// How many times to play it; `nil` for ever.
        public var rounds: Int? = 1
        /// Where to start, counted from the medium's start. Only media that can be sought in.
        public var start = Nanoseconds.zero
        /// How long a server, a pipe or standard input may be silent; zero is for ever. `nil` is ten seconds for a
        /// server and for ever for the others.
        public var timeout: Nanoseconds?
        /// Options for FFmpeg's protocol and container.
        public var settings: [(name: String, value: String)] = []

        /// Options for what is at `location`; everything else as it is by default.
        public init(location: String) { self.location = location }
    }

    /// True when the packets are a transport stream; false when they are coded frames.
    public var isTransportStream: Bool { stream != nil }
    /// True when the last read gave nothing because nothing came within its short wait: read again.
    public var isIdle: Bool { stream?.isIdle ?? false }
    /// True when somebody said how long the medium is: at its end it is over, and does not go on later.
    public let isFinite: Bool
    private let stream: TransportStreamSource?
    private let frames: FrameSource?

    /// Opens what `options` say; waits for a server. Interrupted (``MediaInterrupt``), it is a medium at its
    /// end.
    public init(_ options: Options) throws(StageError) {
        var opener = MediaOpener(options)
        do throws(StageError) {
            (stream, frames) = try opener.open()
        } catch {
            guard MediaInterrupt.isRequested else { throw error }
            (stream, frames) = (nil, nil)
        }
        isFinite = opener.isFinite
    }

    /// Puts packets in `output` as far as there is room, waiting for the first one if the medium comes from
    /// elsewhere (a transport stream on a pipe: for 50 ms at most); false at the end.
    public mutating func read(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        if let stream { return try stream.read(into: &output, context: &context) }
        if let frames { return try frames.read(into: &output, context: &context) }
        return false
    }

    /// True when there is a regular file at `path`.
    package static func isFile(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }
}

/// Finds out what a location is, and opens it the right way.
struct MediaOpener {
    let options: MediaInput.Options
    /// What was opened has said how many bytes it has.
    private(set) var isFinite = false

    init(_ options: MediaInput.Options) { self.options = options }

    /// One of the two kinds of source.
    mutating func open() throws(StageError) -> (stream: TransportStreamSource?, frames: FrameSource?) {
        let location = options.location
        if location.isEmpty { throw .usage("no input given; name a file, - or a URL") }
        let rounds = options.rounds
        if let rounds, rounds < 1 { throw .usage("an input is played at least once, not \(rounds) times") }
        let scheme = MediaOpener.scheme(of: location)
        let isLocal = location == "-" || scheme == nil || scheme == "file" || scheme == "pipe"
        if !options.formatName.isEmpty {
            let isPipe = location == "-" || NamedPipe.isThere(location)
            let isFile = isLocal && !isPipe && MediaOpener.exists(location)
            let pipe = try isPipe ? openFile(location) : nil
            return (nil, try frames(FFmpeg.load(), bytes: pipe, isLocal: isFile))
        }
        if isLocal && scheme != "pipe" { return try openLocal() }
        return try openRemote(FFmpeg.load(), scheme: scheme ?? "")
    }

    private mutating func openLocal() throws(StageError) -> (
        stream: TransportStreamSource?, frames: FrameSource?
    ) {
        var path = options.location
        if path.hasPrefix("file:") { path.removeFirst(5) }
        let file = try openFile(path)
        isFinite = file.byteCount != nil
        if !file.canSeek && options.rounds != 1 {
            throw .usage("\(name) cannot be played more than once")
        }
        let (head, isWhole) = try MediaOpener.head(of: file)
        if head.isEmpty { throw .failure("\(name) is empty") }
        if let stream = stream(file, head: head, isWhole: isWhole) { return (stream, nil) }
        let ffmpeg = try FFmpeg.load()
        if file.canSeek {
            // A session description (RFC 8866) leads elsewhere, where FFmpeg lets no local file lead by itself.
            if head.starts(with: Array("v=0".utf8)) {
                isFinite = false
                let settings = [("protocol_whitelist", "file,udp,rtp,tcp")]
                return (nil, try frames(ffmpeg, bytes: nil, isLocal: false, settings))
            }
            return (nil, try frames(ffmpeg, bytes: nil, isLocal: true))
        }
        return (nil, try frames(ffmpeg, bytes: ReplayedBytes(head, then: file), isLocal: false))
    }

    private mutating func openRemote(
        _ ffmpeg: FFmpeg, scheme: String
    ) throws(StageError) -> (stream: TransportStreamSource?, frames: FrameSource?) {
        if options.rounds != 1 { throw .usage("only a local file can be played more than once") }
        // These protocols are containers at the same time: there are no bytes to look at.
        let whole = ["rtsp", "rtsps", "rtmp", "rtmps", "rtmpt", "rtp", "sdp", "sap", "mms", "hls", "dash"]
        if whole.contains(scheme) { return (nil, try frames(ffmpeg, bytes: nil, isLocal: false)) }
        let bytes = try ProtocolBytes(
            ffmpeg, url: options.location, options: options.settings, timeout: serverTimeout)
        isFinite = bytes.byteCount != nil
        let (head, isWhole) = try MediaOpener.head(of: bytes)
        if head.isEmpty { throw .failure("\(options.location) is empty") }
        if let stream = stream(bytes, head: head, isWhole: isWhole) { return (stream, nil) }
        // A playlist's own address matters to what it names, so FFmpeg opens it itself.
        if head.starts(with: Array("#EXTM3U".utf8)) || head.starts(with: Array("<?xml".utf8)) {
            isFinite = false
            return (nil, try frames(ffmpeg, bytes: nil, isLocal: false))
        }
        return (nil, try frames(ffmpeg, bytes: ReplayedBytes(head, then: bytes), isLocal: false))
    }

    private func openFile(_ path: String) throws(StageError) -> FileBytes {
        try FileBytes(path: path, timeout: options.timeout ?? .zero)
    }

    private var serverTimeout: Nanoseconds { options.timeout ?? .seconds(10) }

    /// True when all of a transport stream is wanted; else it is taken apart like anything else.
    private var passesWhole: Bool { options.start.count == 0 && ["", "all"].contains(options.streams) }

    /// The transport stream in `bytes`, which begin with `head`; `nil` when they are none, or not all of it is wanted.
    private func stream(_ bytes: MediaBytes, head: [UInt8], isWhole: Bool) -> TransportStreamSource? {
        let first = TransportStreamProbe.firstPacket(in: head, isWhole: isWhole)
        let spacing = first == nil ? TransportStreamProbe.spacedPackets(in: head) : nil
        guard passesWhole, first != nil || spacing != nil else { return nil }
        let isRewound = bytes.canSeek && bytes.seek(to: 0)
        var packets: MediaBytes = isRewound ? bytes : ReplayedBytes(head, then: bytes)
        if let spacing {
            packets = InnerPackets(of: packets, from: spacing.first, distance: spacing.distance)
        }
        return TransportStreamSource(
            name: name, bytes: packets,
            // Whole packets in front of the first good one are damaged ones.
            cutByteCount: (first ?? 0) % TransportStreamProbe.packetByteCount, rounds: options.rounds)
    }

    /// What messages call the input.
    private var name: String { options.location == "-" ? "standard input" : options.location }

    /// What FFmpeg opens: a file's own name could begin like a URL, as 12:30.mp4 does.
    private var url: String {
        if options.location == "-" { return "/dev/stdin" }
        return MediaInput.isFile(options.location) ? "file:" + options.location : options.location
    }

    /// `settings` are for FFmpeg, in front of those given.
    private func frames(
        _ ffmpeg: FFmpeg, bytes: MediaBytes?, isLocal: Bool, _ settings: [(name: String, value: String)] = []
    ) throws(StageError) -> FrameSource {
        var demuxing = Demuxer.Options(url: url, name: name)
        demuxing.formatName = options.formatName.isEmpty ? nil : options.formatName
        demuxing.settings = settings + options.settings
        demuxing.selection = StreamSelection(options.streams)
        // Bytes have a timeout of their own: finding out what is in them may take longer.
        demuxing.timeout = isLocal || bytes != nil ? .zero : serverTimeout
        demuxing.isLocal = isLocal
        return try FrameSource(
            ffmpeg, demuxing, bytes: bytes, rounds: options.rounds,
            startMicroseconds: options.start.count / 1000)
    }

    /// The first bytes: as few as tell, because a live source gives them slowly.
    private static func head(of bytes: MediaBytes) throws(StageError) -> (head: [UInt8], isWhole: Bool) {
        var head: [UInt8] = []
        let piece = UnsafeMutableRawBufferPointer.allocate(byteCount: 4096, alignment: 16)
        defer { piece.deallocate() }
        while head.count < TransportStreamProbe.fullByteCount {
            if head.count >= TransportStreamProbe.quickByteCount,
                TransportStreamProbe.firstPacket(in: head, isWhole: false) == 0
            {
                break
            }
            let count = try bytes.read(into: piece)
            if count == 0 { return (head, true) }
            head.append(contentsOf: piece[..<count])
        }
        return (head, false)
    }

    /// The scheme of a URL; `nil` for a path.
    private static func scheme(of location: String) -> String? {
        guard let colon = location.firstIndex(of: ":") else { return nil }
        let scheme = location[..<colon]
        let isScheme = scheme.utf8.allSatisfy {
            ($0 | 0x20 >= 0x61 && $0 | 0x20 <= 0x7A) || ($0 >= 0x30 && $0 <= 0x39) || $0 == 0x2B
        }
        // A name with a colon in a path is a path when it is there.
        guard isScheme, !scheme.isEmpty, !location.hasPrefix("/"), !exists(location) else { return nil }
        return scheme.lowercased()
    }

    private static func exists(_ path: String) -> Bool { FileBytes.exists(path) }
}
