import CFFmpeg
import FreshetCore
import FreshetWire
import Glibc

/// Finds out what a location is, and opens it the right way.
struct MediaOpener {
    /// What a transport stream is to be opened as.
    enum Form {
        /// As it is, if all of it is wanted.
        case any
        /// As frames: an entry of a playlist gets other timestamps.
        case frames
        /// As it is, whatever is selected of it.
        case packets
    }

    /// A container that has not gone to a keyframe before the start is opened again so many seconds earlier, in turn.
    private static let lookBacks: [Int64] = [0, 4, 16, 64]
    /// Protocols that are containers at the same time: there are no bytes to look at.
    private static let containerSchemes = [
        "rtsp", "rtsps", "rtmp", "rtmps", "rtmpt", "rtmpe", "rtmpts", "rtp", "sdp", "sap", "mms", "hls",
        "dash",
    ]

    private let options: MediaInput.Options
    private let location: String
    private let scheme: String?
    private let form: Form
    private var isInFolder = false
    private var openNextSegment: SegmentChain.Opener?

    init(_ options: MediaInput.Options, location: String, as form: Form) {
        self.options = options
        self.form = form
        scheme = MediaOpener.scheme(of: location)
        // Schemes have no case (RFC 3986 §3.1), but FFmpeg knows them in lower case only.
        self.location = scheme.map { $0 + location.dropFirst($0.count) } ?? location
    }

    /// Opens `member` at the keyframe at or before `start`, in microseconds. A local transport stream that is demuxed
    /// goes on into the files that `openNextSegment` gives.
    static func open(
        _ member: Playlist.Member, _ options: MediaInput.Options, as form: Form, start: Int64,
        openNextSegment: SegmentChain.Opener?
    ) throws(StageError) -> OpenedInput {
        var options = options
        options.headers.merge(member.headers)
        if member.origin != .command, options.formatName == "concat" { options.formatName = "" }
        var lookBacks = lookBacks[...]
        while true {
            // Where no frame was found near the start, only the whole input shows how long it is.
            let lookBack = lookBacks.popFirst().map { $0 * 1_000_000 } ?? start
            options.start = .microseconds(max(0, start - lookBack))
            var opener = MediaOpener(options, location: member.location, as: form)
            opener.isInFolder = member.origin == .folder
            opener.openNextSegment = openNextSegment
            var opened = try opener.openWithDelivery()
            guard start > 0, case .frames(let reader) = opened.source else { return opened }
            if opened.prerollMicroseconds == nil, start >= opened.lengthMicroseconds ?? .max {
                opened.source = .pastEnd
                return opened
            }
            let seek = FrameSeek(reader)
            opened.source = .frames(seek)
            let outcome = try seek.find(
                opened.prerollMicroseconds.map { .afterKeyframe($0) } ?? .offset(start))
            if case .pastEnd(let length) = outcome {
                return OpenedInput(source: .pastEnd, lengthMicroseconds: length)
            }
            let isLastTry =
                options.start == .zero || opened.prerollMicroseconds != nil || MediaInterrupt.isRequested
            if outcome == .found || isLastTry || outcome == .noKeyframe && lookBacks.isEmpty { return opened }
        }
    }

    private func openWithDelivery() throws(StageError) -> OpenedInput {
        var opened = try open()
        opened.location = name
        opened.delivery = delivery(of: opened)
        if case .frames(let reader) = opened.source {
            reader.setDelivery(opened.delivery)
            opened.lengthMicroseconds = opened.lengthMicroseconds ?? reader.statedMicroseconds
        }
        return opened
    }

    /// True for a regular file or a folder.
    static func isStored(_ location: String) -> Bool {
        MediaInput.isFile(location) || FolderListing.isFolder(location)
    }

    /// What messages call the input at `location`.
    static func name(of location: String) -> String { location == "-" ? "standard input" : location }

    private func delivery(of opened: OpenedInput) -> Delivery {
        if opened.isLocal || options.isLive == false { return .stored }
        if options.isLive == true { return .realTime }
        guard case .frames(let reader) = opened.source else {
            return opened.isFinite ? .stored : Delivery(scheme: scheme, formatName: "")
        }
        return opened.isFinite || !reader.isEndless
            ? .stored : Delivery(scheme: scheme, formatName: reader.formatName)
    }

    /// The local file, or `-`; `nil` for a URL of another protocol.
    private var localPath: String? {
        scheme == nil ? location : scheme == "file" ? String(location.dropFirst(5)) : nil
    }

    /// Throws unless the file rule allows the location and the CA file.
    func checkRule() throws(StageError) {
        let rule = options.fileRule
        if !options.trust.caFile.isEmpty { try rule.check(options.trust.caFile, for: .input) }
        if let localPath { return try rule.check(localPath, for: .input) }
        if rule.isConfined, let scheme, !Playlist.remoteSchemes.contains(scheme) {
            throw .usage("\(name) is neither a file nor a network stream, so the API cannot use it")
        }
    }

    private func open() throws(StageError) -> OpenedInput {
        try checkRule()
        let (isLocal, path) = (localPath != nil, localPath ?? location)
        if isLocal, location != "-", FolderListing.isFolder(path) {
            let listing = try FolderListing(path: path)
            let notices = listing.notices(nameLimit: options.namedFileLimit).map { "\(name): \($0)" }
            return OpenedInput(source: .list(listing.members), notices: notices, listState: .folder)
        }
        if !options.formatName.isEmpty, options.formatName != "concat" {
            let isPipe = location == "-" || NamedPipe.isThere(location)
            let pipe = try isPipe ? openFile(location) : nil
            return try frames(bytes: pipe, isLocal: isLocal && !isPipe && MediaInput.isFile(path))
        }
        if isLocal {
            let file = try openFile(path)
            // Standard input may be a file that was read before.
            _ = file.seek(to: 0)
            return try open(file, isLocal: file.canSeek, path: path)
        }
        if let socket = options.socket, scheme == "udp" {
            let bytes = DatagramBytes(socket: socket, url: location, timeout: serverTimeout)
            return try open(bytes, isLocal: false, path: location)
        }
        if scheme == "rtsp" {
            return try RTSPTransport.open(settings: options.settings) { transport throws(StageError) in
                try frames(bytes: nil, isLocal: false, adding: transport)
            }
        }
        if MediaOpener.containerSchemes.contains(scheme ?? "") {
            return try frames(bytes: nil, isLocal: false)
        }
        let bytes = try ProtocolBytes(
            FFmpeg.load(), url: location, options: connection + settings, timeout: serverTimeout,
            patience: options.patience)
        var opened = try open(bytes, isLocal: false, path: bytes.finalURL)
        opened.protocolOptions = bytes.usedOptions
        return opened
    }

    /// Waits for a publisher. Its bytes are never taken for a playlist or any other format that names files.
    func open(_ point: PublishPoint) throws(StageError) -> OpenedInput {
        guard options.rounds == 1, options.formatName.isEmpty else {
            throw .usage("loop and format cannot be used with a publisher's stream")
        }
        let (container, bytes) = try point.nextPublisher(timeout: options.timeout ?? .zero)
        if container == .flv {
            return try PublishedFLV.open(bytes, demuxing(isLocal: false, hasBytes: true), name: options.name)
        }
        let (head, isWhole) = try MediaOpener.head(of: bytes)
        guard TransportStreamInput(bytes, head: head, isHeadWhole: isWhole, name: name, indexing: nil) != nil
        else {
            throw .failure("the publisher has sent no MPEG-TS")
        }
        return try open(ReplayedBytes(head, then: bytes), isLocal: false, path: location)
    }

    /// Opens `bytes` by what they begin with.
    private func open(_ bytes: MediaBytes, isLocal: Bool, path: String) throws(StageError) -> OpenedInput {
        let isFinite = bytes.byteCount != nil
        let (head, isWhole) = try MediaOpener.head(of: bytes)
        if head.isEmpty { throw .failure("\(name) is empty") }
        if isInFolder, let kind = FolderRules.foreignKind(of: head) { throw .failure("\(name) is \(kind)") }
        var opened: OpenedInput
        let isSought = options.start > .zero
        let indexing =
            isLocal || isSought ? TransportStreamInput.Indexing(makeFilter: options.makeFilter) : nil
        if var stream = TransportStreamInput(
            bytes, head: head, isHeadWhole: isWhole, name: name, indexing: indexing)
        {
            stream.version = isLocal ? FileVersion(path: path) : nil
            if isSought, let length = try stream.seek(to: options.start.count / 1000) {
                return OpenedInput(source: .pastEnd, lengthMicroseconds: length)
            }
            var reading = demuxing(isLocal: isLocal, hasBytes: true)
            let taken = (bytes as? ProtocolBytes)?.usedOptions ?? []
            reading.settings = options.settings.filter { !taken.contains($0.name) }
            opened = try open(stream, reading, interleaves: isFinite || localPath != nil)
        } else if isFinite, let format = PictureFormat(head: head, path: path) {
            let picture = StillPicture(
                format, bytes: ReplayedBytes(head, then: bytes), name: name, path: path)
            opened = OpenedInput(source: .picture(picture))
        } else if isInFolder, Playlist.kind(head: head, location: path) != nil || head.contains("<MPD".utf8) {
            throw .failure("\(name) is a playlist, which would play files twice, or others than the folder's")
        } else if let kind = options.formatName == "concat"
            ? .concat
            : Playlist.kind(head: head, location: path) ?? Playlist.kind(head: head, location: location)
        {
            return try openText(ReplayedBytes(head, then: bytes), of: kind, isLocal: isLocal, path: path)
        } else if scheme != nil, !isLocal, TextFile.lines(head).first.map(MediaOpener.isManifest) == true {
            return try openManifest(ReplayedBytes(head, then: bytes))
        } else if localPath != nil, options.fileRule.isConfined, head.contains("<MPD".utf8) {
            // FFmpeg's DASH demuxer opens its segments without the `io_open` callback.
            throw .usage(
                "\(name) is a DASH manifest, whose segments cannot be checked; the API can play it by HTTP")
        } else {
            opened = try frames(bytes: isLocal ? nil : ReplayedBytes(head, then: bytes), isLocal: isLocal)
        }
        (opened.isFinite, opened.isLocal) = (isFinite, isLocal)
        return opened
    }

    private func open(_ stream: TransportStreamInput, _ reading: Demuxer.Options, interleaves: Bool)
        throws(StageError)
        -> OpenedInput
    {
        var stream = stream
        if form == .packets { return OpenedInput(source: .stream(stream)) }
        if form == .any, ["", "all"].contains(options.streams) || options.makeFilter != nil {
            if let makeFilter = options.makeFilter {
                stream.bytes = FilteredBytes(of: stream.bytes, name: name, makeFilter: makeFilter)
            }
            return OpenedInput(source: .stream(stream))
        }
        var reading = reading
        reading.startMicroseconds = 0
        // libavformat's demuxer, which takes a stream with settings, would seek in the chain.
        let isChained = stream.version != nil && reading.settings.isEmpty
        let chain = isChained ? openNextSegment.map { SegmentChain(stream, openNext: $0) } : nil
        let reader = try TransportStreamDemuxer.open(
            FFmpeg.load(), reading, bytes: chain ?? stream.bytes, interleaves: interleaves)
        return OpenedInput(
            source: .frames(reader), lengthMicroseconds: stream.index?.lengthMicroseconds,
            prerollMicroseconds: stream.isWhole
                ? nil : stream.prerollMicroseconds + (stream.index?.delayMicroseconds ?? 0))
    }

    private static func isManifest(_ line: Substring) -> Bool {
        line.hasPrefix("<?xml") || line.hasPrefix("<MPD")
    }

    /// Opens DASH. A manifest's own address matters to what it names, so FFmpeg fetches it again.
    private func openManifest(_ bytes: MediaBytes) throws(StageError) -> OpenedInput {
        let manifest = try bytes.readAll(upTo: Playlist.byteLimit) ?? []
        // FFmpeg would play only the longest.
        if manifest.ranges(of: "<Period".utf8).count > 1, !manifest.contains("\"dynamic\"".utf8) {
            throw .failure("\(name) has several periods, and FFmpeg can read only DASH with one")
        }
        return try frames(bytes: nil, isLocal: false)
    }

    /// Opens a playlist or a session description.
    private func openText(
        _ bytes: MediaBytes, of kind: Playlist.Kind, isLocal: Bool, path: String
    ) throws(StageError) -> OpenedInput {
        guard let content = try bytes.readAll(upTo: Playlist.byteLimit) else {
            throw .failure("\(name) is too long for a playlist: the limit is \(Playlist.byteLimit >> 20) MB")
        }
        var lines = TextFile.lines(content)
        if let members = try Playlist.members(in: lines, of: kind, at: path) {
            if members.isEmpty { throw .failure("\(name) is a playlist without members") }
            var notices = Set(members.flatMap(\.notices))
            if TextDecoder.isGuessed(content) { notices.insert(Playlist.encodingNotice) }
            return OpenedInput(
                source: .list(members), notices: notices.sorted().map { "\(name): \($0)" },
                listState: localPath == nil
                    ? .whole
                    : Playlist.state(ofListAt: path, content: content, lines: lines, members: members))
        }
        let isRemote = scheme != nil && scheme != "file"
        // A session description leads to the network, and an HLS playlist may do so or may still grow.
        var reading = demuxing(isLocal: isLocal && kind == .concat, hasBytes: false)
        if kind == .concat, !isRemote, options.fileRule.isConfined {
            lines = try ConfinedConcatList.rewrite(lines, of: path, rule: options.fileRule)
            // FFmpeg opens the members itself, and they have been checked.
            reading.fileRule = .unrestricted
        }
        // FFmpeg knows neither byte order marks nor UTF-16, so it is given the text; but not of a playlist on a
        // server, whose address may be redirected.
        var text: MediaBytes? = ReplayedBytes(
            Array((lines.joined(separator: "\n") + "\n").utf8), then: MediaBytes())
        switch kind {
        case .sdp:
            reading.formatName = "sdp"
            reading.settings.insert(("protocol_whitelist", "file,udp,rtp,srtp,tcp"), at: 0)
        case .concat:
            if isRemote { throw .failure("\(name): a concat list on a server may have only file directives") }
            reading.formatName = "concat"
            // The user's own list may name any file.
            reading.settings = [("safe", "0"), ("protocol_whitelist", "file,crypto,data")] + reading.settings
        case .m3u, .pls:
            reading.formatName = "hls"
            if isRemote { text = nil }
        }
        let demuxer = try Demuxer(FFmpeg.load(), reading, bytes: text)
        let isFile = isLocal && kind != .sdp
        return OpenedInput(source: .frames(demuxer), isFinite: isFile, isLocal: isFile)
    }

    private func openFile(_ path: String) throws(StageError) -> FileBytes {
        try FileBytes(path: path, timeout: options.timeout ?? .zero)
    }

    private var serverTimeout: Nanoseconds { options.timeout ?? .seconds(10) }

    private var connection: NamedValues { options.trust.settings + headers }

    private var headers: NamedValues { options.headers.settings(keeping: options.settings) }

    /// The user's options for FFmpeg. The headers come last, so that they replace the same options.
    private var settings: NamedValues { options.settings + headers }

    /// What messages call the input.
    private var name: String { MediaOpener.name(of: location) }

    private func demuxing(isLocal: Bool, hasBytes: Bool) -> Demuxer.Options {
        // A file's own name could begin like a URL, as 12:30.mp4 does.
        let url = location == "-" ? "/dev/stdin" : MediaInput.isFile(location) ? "file:" + location : location
        var demuxing = Demuxer.Options(url: url, name: name)
        demuxing.formatName = options.formatName.isEmpty ? nil : options.formatName
        demuxing.settings = settings
        demuxing.connection = connection
        demuxing.fileRule = options.fileRule
        demuxing.selection = options.selection
        demuxing.needsSubtitlesEarly = options.subtitles == .auto
        // Bytes have a timeout of their own.
        demuxing.timeout = isLocal || hasBytes ? .zero : serverTimeout
        demuxing.patience = isLocal || hasBytes ? nil : options.patience
        demuxing.gaps = options.gaps
        demuxing.playlistRestart = options.playlistRestart
        demuxing.isLocal = isLocal
        demuxing.startMicroseconds = options.start.count / 1000
        // RTMP does not say which tracks there are. One that has not come after three seconds is added when it does.
        if scheme?.hasPrefix("rtmp") == true { demuxing.analyzeMicroseconds = 3_000_000 }
        return demuxing
    }

    private func frames(bytes: MediaBytes?, isLocal: Bool, adding settings: NamedValues = [])
        throws(StageError) -> OpenedInput
    {
        var reading = demuxing(isLocal: isLocal, hasBytes: bytes != nil)
        reading.settings += settings
        let demuxer = try Demuxer(FFmpeg.load(), reading, bytes: bytes)
        if isInFolder, !demuxer.format.tracks.contains(where: \.isMedia) {
            throw .failure("\(name) has no video and no audio")
        }
        if isInFolder, options.formatName.isEmpty { try checkIsSurelyMedia(demuxer) }
        return OpenedInput(
            source: .frames(demuxer), isFinite: isLocal, isLocal: isLocal, coverArt: demuxer.coverArt)
    }

    /// FFmpeg takes any file that contains a JPEG for video, and shows a picture for one frame.
    private func checkIsSurelyMedia(_ demuxer: Demuxer) throws(StageError) {
        if FolderRules.isNamedLikeMedia(location) { return }
        if demuxer.formatName.hasSuffix("_pipe") || ["image2", "ico"].contains(demuxer.formatName) {
            throw .failure("\(name) is a picture in a format that is not shown")
        }
        if demuxer.isFormatGuessed {
            throw .failure("\(name) is probably no media, although a part of it looks so")
        }
    }

    /// The first bytes: as few as tell, because a live source gives them slowly. Of a GIF that is all of its first picture.
    static func head(of bytes: MediaBytes) throws(StageError) -> (head: [UInt8], isWhole: Bool) {
        var head: [UInt8] = []
        let piece = UnsafeMutableRawBufferPointer.allocate(byteCount: 4096, alignment: 16)
        defer { piece.deallocate() }
        var wantedCount = TransportStreamProbe.fullByteCount
        while head.count < wantedCount {
            if (TransportStreamProbe.quickByteCount..<TransportStreamProbe.fullByteCount).contains(
                head.count),
                TransportStreamProbe.firstPacket(in: head, isWhole: false) == 0
            {
                break
            }
            let count = try bytes.read(into: piece)
            if count == 0 { return (head, true) }
            head.append(contentsOf: piece[..<count])
            if (wantedCount..<StillPicture.byteLimit).contains(head.count), GIFBlocks(head) == .undecided {
                wantedCount *= 2
            }
        }
        return (head, false)
    }

    /// The scheme of a URL; `nil` for a path.
    static func scheme(of location: String) -> String? {
        guard let colon = location.firstIndex(of: ":") else { return nil }
        let scheme = location[..<colon]
        let isScheme = scheme.utf8.allSatisfy {
            ($0 | 0x20 >= 0x61 && $0 | 0x20 <= 0x7A) || ($0 >= 0x30 && $0 <= 0x39) || $0 == 0x2B
        }
        // A name with a colon in a path is a path when it is there.
        guard isScheme, !scheme.isEmpty, !location.hasPrefix("/"), !FileBytes.exists(location) else {
            return nil
        }
        return scheme.lowercased()
    }
}
