import CFFmpeg
public import FreshetCore
import Glibc

/// An opened medium: whatever FFmpeg opens, from a path, standard input ("-"), a server or a device; or a
/// playlist of such.
///
/// A transport stream, if all of it is wanted, is given as it is, bit for bit; from a local file or standard
/// input without even loading FFmpeg. Of packets of 192 or 204 bytes the 188 inside are given. Everything else
/// is taken apart into coded frames (see ``MediaFormat`` for what travels).
public struct MediaInput: ~Copyable {
    /// What to open and how.
    public struct Options: Sendable {
        /// A path, "-" for standard input, or a URL.
        public var location: String
        /// Inputs that are played after it, in turn.
        public var furtherLocations: [String] = []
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
        /// False to accept any TLS certificate.
        public var verifiesTLS = true
        /// A PEM file of the authorities that TLS certificates are checked against; "" for the system's.
        public var caFile = ""
        /// Options for FFmpeg's protocol and container.
        public var settings: [(name: String, value: String)] = []
        /// What requests to servers carry.
        package var headers = RequestHeaders()
        /// Makes a filter that takes ``streams`` from a transport stream, which then is not demuxed.
        package var makeFilter: (@Sendable () -> any TransportStreamFilter)?
        /// Which files may be read.
        package var fileRule = FileRule.unrestricted
        /// Whether the source keeps to real time; `nil` to go by its protocol and container.
        package var isLive: Bool?
        /// True to take a transport stream apart too.
        package var isDemuxed = false
        /// What is opened instead of ``location``, if it has that location.
        package var publishPoint: PublishPoint?

        /// ``caFile`` and ``verifiesTLS`` together.
        package var trust: TLSTrust {
            get { TLSTrust(caFile: caFile, verifies: verifiesTLS) }
            set { (caFile, verifiesTLS) = (newValue.caFile, newValue.verifies) }
        }

        /// Options for what is at `location`; everything else as it is by default.
        public init(location: String) { self.location = location }

        /// Throws unless ``location`` is a file that may be read.
        package func checkFile() throws(StageError) {
            try fileRule.check(location, for: .input)
            _ = try FileBytes(path: location)
        }
    }

    /// True when the packets are a transport stream; false when they are coded frames.
    public var isTransportStream: Bool { stream != nil }
    /// True when the last read gave nothing because nothing came within its short wait: read again.
    public var isIdle: Bool { stream?.isIdle ?? hasReported }
    /// How the medium's data arrives. Its packets are marked so.
    package let delivery: Delivery
    /// True when somebody said how long the medium is: at its end it is over, and does not go on later.
    public let isFinite: Bool
    private let stream: TransportStreamSource?
    private let frames: FrameReader?
    private let clock: LiveReader?
    private var packer: FramePacker?
    /// The last read ended at a notice, so that it is not held back while the source is awaited.
    private var hasReported = false
    /// True when reading may wait, so that each frame is handed on at once.
    private let isLive: Bool
    /// What the first read reports.
    private var notices: [String] = []
    private var watch: TrackWatch?

    /// Opens what `options` say; waits for a server. Interrupted (``MediaInterrupt``), it is a medium at its
    /// end.
    public init(_ options: Options) throws(StageError) {
        var opened: OpenedInput?
        do throws(StageError) { opened = try MediaOpener.open(options) } catch {
            guard MediaInterrupt.isRequested else { throw error }
        }
        var (stream, frames): (TransportStreamSource?, FrameReader?)
        if case .stream(let source) = opened?.source { stream = source }
        if case .frames(let reader) = opened?.source { frames = reader }
        let delivery = opened?.delivery ?? .stored
        // A program behind a pipe may run at any speed, so its timestamps cannot be judged.
        let clock =
            delivery.isFromNetwork
            ? frames.map { LiveReader($0, name: options.name, isRealTime: delivery == .realTime) } : nil
        let packer = try frames.map { _ throws(StageError) in FramePacker(try FFmpeg.load()) }
        (self.stream, self.frames, self.packer) = (stream, clock ?? frames, packer)
        (self.delivery, self.clock) = (delivery, clock)
        isFinite = opened?.isFinite ?? false
        isLive = opened?.isLocal != true
        notices = opened?.notices ?? []
        if let unused = opened?.unused(options.settings), !unused.isEmpty {
            notices.append(
                "FFmpeg has no option \(unused.joined(separator: " or ")) for this input, so it has no effect"
            )
        }
    }

    /// Shows `watch` what is read from now on. Not if the medium has an end or is a list, which would start again.
    package mutating func setWatch(_ watch: TrackWatch) {
        watch.begin(isTransportStream: isTransportStream)
        if isLive, !isFinite, frames?.isEndless != false { self.watch = watch }
        stream?.watch = self.watch
    }

    /// Puts packets in `output` as far as there is room, waiting for the first one if the medium comes from
    /// elsewhere (a transport stream on a pipe: for 50 ms at most); false at the end.
    public mutating func read(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        while !notices.isEmpty { context.report(.notice(notices.removeFirst())) }
        let given = output.count
        defer { delivery.mark(output, from: given) }
        if let stream { return try stream.read(into: &output, context: &context) }
        guard let frames else { return false }
        defer {
            context.counters.add(.lost, cffmpeg_take_lost_count())
            context.counters.add(.clockCorrections, clock?.takeCorrectionCount() ?? 0)
        }
        hasReported = false
        while FramePacker.canPut(into: output, context: context) {
            guard let event = try frames.next() else { return false }
            watch?.take(event, now: context.now)
            packer?.put(event, into: &output, context: &context)
            if case .format = event { continue }
            if case .notice = event { hasReported = isLive }
            if isLive { break }
        }
        return true
    }

    /// True for a regular file that holds media itself: a playlist or a session description may lead to a server.
    package static func isMediaFile(_ path: String) -> Bool {
        guard isFile(path) else { return false }
        var head = [UInt8](repeating: 0, count: 1024)
        let count = head.withUnsafeMutableBytes { (try? FileBytes(path: path).read(into: $0)) ?? 0 }
        return Playlist.kind(head: Array(head[..<count]), location: path) == nil
    }

    /// True when there is a regular file at `path`.
    package static func isFile(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }
}
