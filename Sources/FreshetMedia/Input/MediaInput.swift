public import FreshetCore
import Glibc

/// An opened medium: whatever FFmpeg opens, from a path, standard input ("-"), a server or a device; or a
/// playlist or a folder of such.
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
        /// Where to start, counted from the start of the medium or the list: at the keyframe at or before that time. Only
        /// media that can be sought in.
        public var start = Nanoseconds.zero
        /// The same as the user has written it, which may be a time of day; see ``ExcerptStart``.
        package var excerptStart: String?
        /// How long to play from there, over all rounds; `nil` is to the end.
        package var duration: Nanoseconds?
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
        /// True for a backup, which gets the tracks of its programme elsewhere, and fails where a loop would wait.
        package var isBackup = false
        /// False to give the entries of a playlist no added tracks but silence.
        package var fillsTracks = true
        /// Set for the files of one recording. It has the milliseconds from the zero of a file's clock to that of the next.
        var segmentLengths: [String: Int64]?
        /// Which subtitles become DVB subtitles.
        package var subtitles = SubtitleChoice.off
        /// The subtitle files of the one film that is being opened.
        var subtitleFiles: [SubtitleFile] = []
        /// True when that film is an entry of a list or a folder.
        var isListed = false
        /// A notice about what a folder leaves out names so many files.
        var namedFileLimit = 10
        /// Is told which entry is read.
        package var position: PlayoutPosition?
        /// Is told what is missing.
        package var gaps: StreamGaps?
        /// What live HLS goes on from.
        package var playlistRestart: PlaylistRestart?
        /// Set for a source that is opened again when its connection has died. It replaces ``timeout`` for a server.
        package var patience: ConnectionPatience?
        /// What is opened instead of ``location``, if it has that location.
        package var publishPoint: PublishPoint?
        /// A UDP socket that is read instead of opening a `udp://` location.
        package var socket: Int32?

        /// ``caFile`` and ``verifiesTLS`` together.
        package var trust: TLSTrust {
            get { TLSTrust(caFile: caFile, verifies: verifiesTLS) }
            set { (caFile, verifiesTLS) = (newValue.caFile, newValue.verifies) }
        }

        /// ``streams`` of the film and its ``subtitleFiles``.
        var selection: StreamSelection {
            var selection = StreamSelection(streams)
            selection.files = subtitleFiles
            selection.mayLackSubtitles = isListed
            return selection
        }

        /// Options for what is at `location`; everything else as it is by default.
        public init(location: String) { self.location = location }

        /// Throws unless ``location`` is a file or a folder that may be read.
        package func checkFile() throws(StageError) {
            try fileRule.check(location, for: .input)
            if !FolderListing.isFolder(location) { _ = try FileBytes(path: location) }
        }
    }

    /// True when the packets are a transport stream; false when they are coded frames.
    public var isTransportStream: Bool { reader.isTransportStream }
    /// True when the last read gave nothing because nothing came within its short wait: read again.
    public var isIdle: Bool { reader.isIdle }
    /// How the medium's data arrives. Its packets are marked so.
    package let delivery: Delivery
    /// The same for a recorder, to which live HLS differs from a file.
    package let timing: StreamGaps.Timing
    /// True when somebody said how long the medium is: at its end it is over, and does not go on later.
    public let isFinite: Bool
    /// When to read again, if the last read gave nothing because a playlist waits.
    package var retryTime: Instant? { reader.retryTime }
    /// How much of ``Options/duration`` is left; zero once it is over.
    package var remaining: Nanoseconds? { reader.remaining }
    /// Set when reading has failed, and the medium goes on if it is opened again with this.
    package var playlistRestart: PlaylistRestart? { reader.source?.playlistRestart }
    private let reader: InputReader

    /// Opens what `options` say; waits for a server. Interrupted (``MediaInterrupt``), it is a medium at its
    /// end.
    public init(_ options: Options) throws(StageError) {
        var options = options
        let excerpt = try Excerpt(&options)
        let opener = try InputOpener(options)
        var opened: OpenedInput?
        do throws(StageError) { opened = try opener.open() } catch {
            guard MediaInterrupt.isRequested else { throw error }
        }
        if let unused = opened?.unused(options.settings), !unused.isEmpty {
            opener.report(
                "FFmpeg has no option \(unused.joined(separator: " or ")) for this input, so it has no effect"
            )
        }
        options.position?.restart()
        let reader = InputReader(opener)
        reader.knownGaps = (excerpt?.gaps ?? [])[...]
        if let opened { try reader.play(opened, for: options.duration.map { max(1, $0.count / 1000) }) }
        self.reader = reader
        delivery = opened?.delivery ?? .stored
        isFinite = opened?.isFinite ?? false
        timing =
            delivery != .stored ? .live : isFinite || opened?.lengthMicroseconds != nil ? .stored : .segmented
    }

    /// Leaves no more than `limit` of ``Options/duration``.
    package func shorten(to limit: Nanoseconds) { reader.shorten(to: max(1, limit.count / 1000)) }

    /// Shows `watch` what is read from now on. Not if the medium has an end or is a list, which would start again.
    package mutating func setWatch(_ watch: TrackWatch) {
        watch.begin(isTransportStream: isTransportStream)
        if !isFinite { reader.setWatch(watch) }
    }

    /// Puts packets in `output` as far as there is space, waiting for the first one if the medium comes from elsewhere (a
    /// transport stream on a pipe: for 50 ms at most); false at the end. A loop for ever gives nothing while it has nothing
    /// to play.
    public mutating func read(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        let given = output.count
        defer { delivery.mark(output, from: given) }
        return try reader.read(into: &output, context: &context)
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
