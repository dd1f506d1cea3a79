import CFFmpeg
import FreshetCore
import Glibc

/// An input that was opened.
struct OpenedInput {
    enum Source {
        /// A transport stream that passes as it is.
        case stream(TransportStreamSource)
        case frames(FrameReader)
        /// The members of a playlist.
        case list([Playlist.Member])
    }

    var source: Source
    /// True when it has said how long it is.
    var isFinite = false
    /// True when reading never waits.
    var isLocal = false
    /// How its data arrives.
    var delivery = Delivery.stored
    /// The names of FFmpeg's options that its protocol has taken.
    var protocolOptions: Set<String> = []
    /// What was guessed in the lists that have led to it, or has no effect.
    var notices: [String] = []

    /// The names of those `options` that have no effect on it.
    func unused(_ options: NamedValues) -> [String] {
        var used = protocolOptions
        if case .frames(let reader) = source {
            guard let taken = reader.usedOptions else { return [] }
            used.formUnion(taken)
        }
        return options.map(\.name).filter { !used.contains($0) }
    }
}

/// Finds out what a location is, and opens it the right way.
struct MediaOpener {
    /// Lists within lists are followed so deep.
    private static let depthLimit = 4
    /// Protocols that are containers at the same time: there are no bytes to look at.
    private static let containerSchemes = [
        "rtsp", "rtsps", "rtmp", "rtmps", "rtmpt", "rtmpe", "rtmpts", "rtp", "sdp", "sap", "mms", "hls",
        "dash",
    ]

    private let options: MediaInput.Options
    private let location: String
    private let scheme: String?
    /// False for a member of a playlist, whose timestamps are moved.
    private let mayPassWhole: Bool

    private init(_ options: MediaInput.Options, location: String, mayPassWhole: Bool) {
        self.options = options
        self.mayPassWhole = mayPassWhole
        scheme = MediaOpener.scheme(of: location)
        // Schemes have no case (RFC 3986 §3.1), but FFmpeg knows them in lower case only.
        self.location = scheme.map { $0 + location.dropFirst($0.count) } ?? location
    }

    /// Opens what `options` say: a transport stream or frames.
    static func open(_ options: MediaInput.Options) throws(StageError) -> OpenedInput {
        let locations = [options.location] + options.furtherLocations
        if locations.contains("") { throw .usage("no input given; name a file, - or a URL") }
        if let rounds = options.rounds, rounds < 1 {
            throw .usage("an input is played at least once, not \(rounds) times")
        }
        if let point = options.publishPoint, point.location == options.location {
            let opener = MediaOpener(options, location: point.location, mayPassWhole: !options.isDemuxed)
            var opened = try opener.open(point)
            opened.delivery = options.isLive == false ? .stored : .realTime
            return opened
        }
        for location in locations {
            try MediaOpener(options, location: location, mayPassWhole: false).checkRule()
        }
        try options.trust.checkFile()
        var members: [Playlist.Member] = []
        for location in locations {
            var member = Playlist.Member(location: location)
            if ["http", "https", "rtsp", "rtsps"].contains(scheme(of: location) ?? "") {
                member.location = try member.headers.take(from: location)
            }
            members.append(member)
        }
        if members.count == 1 {
            return try open(members[0], options, within: [], mayPassWhole: !options.isDemuxed)
        }
        if locations.contains("-") { throw .usage("standard input cannot be one of several inputs") }
        // A typing error is told now, not when its turn has come.
        for location in locations where scheme(of: location) == nil && options.formatName.isEmpty {
            if !FileBytes.exists(location) {
                throw .failure("cannot open \(location): \(FileBytes.errorText())")
            }
        }
        return try play(members, name: "the list of inputs", options, within: [])
    }

    private static func open(
        _ member: Playlist.Member, _ options: MediaInput.Options, within lists: [String],
        mayPassWhole: Bool = true
    ) throws(StageError) -> OpenedInput {
        var options = options
        options.headers.merge(member.headers)
        let location = member.location
        let opener = MediaOpener(options, location: location, mayPassWhole: mayPassWhole)
        var opened = try opener.open()
        opened.delivery = opener.delivery(of: opened)
        if case .frames(let reader) = opened.source { reader.setDelivery(opened.delivery) }
        switch opened.source {
        case .list(let members):
            if lists.contains(location) {
                throw .failure("\(opener.name) is a playlist that contains itself")
            }
            guard lists.count < depthLimit else {
                throw .failure("\(opener.name) is nested in more than \(depthLimit) playlists")
            }
            if options.formatName == "concat" { options.formatName = "" }
            var played =
                try members.count == 1
                ? open(members[0], options, within: lists + [location], mayPassWhole: mayPassWhole)
                : play(members, name: opener.name, options, within: lists + [location])
            played.notices += opened.notices
            return played
        case _ where options.rounds == 1: return opened
        case _ where !opened.isLocal:
            throw .usage("\(opener.name) cannot be played more than once: only files and playlists can")
        case .stream: return opened
        case .frames(let first):
            return try play([member], name: opener.name, options, within: lists, first: first)
        }
    }

    /// Plays `members` in turn, as often as `options` say.
    private static func play(
        _ members: [Playlist.Member], name: String, _ options: MediaInput.Options, within lists: [String],
        first: FrameReader? = nil
    ) throws(StageError) -> OpenedInput {
        // Each member is opened again for each round, not sought in: so every round has the same frames, those before
        // time zero included. Only the very first one starts later.
        var once = options
        once.rounds = 1
        if first != nil { once.start = .zero }
        let reader = PlaylistReader(
            try FFmpeg.load(), name: name, members: members, rounds: options.rounds, first: first
        ) { member throws(StageError) in
            defer { once.start = .zero }
            guard case .frames(let reader) = try open(member, once, within: lists, mayPassWhole: false).source
            else {
                preconditionFailure("a member of a playlist is always demuxed")
            }
            return reader
        }
        let isLocal = first != nil || members.allSatisfy { MediaInput.isFile($0.location) }
        return OpenedInput(source: .frames(reader), isFinite: isLocal, isLocal: isLocal)
    }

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
    private func checkRule() throws(StageError) {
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
        if scheme == "rtsp" {
            return try RTSPTransport.open(settings: options.settings) { transport throws(StageError) in
                try frames(bytes: nil, isLocal: false, adding: transport)
            }
        }
        if MediaOpener.containerSchemes.contains(scheme ?? "") {
            return try frames(bytes: nil, isLocal: false)
        }
        let bytes = try ProtocolBytes(
            FFmpeg.load(), url: location, options: connection + settings, timeout: serverTimeout)
        var opened = try open(bytes, isLocal: false, path: bytes.finalURL)
        opened.protocolOptions = bytes.usedOptions
        return opened
    }

    /// Waits for a publisher. Its bytes are never taken for a playlist or any other format that names files.
    private func open(_ point: PublishPoint) throws(StageError) -> OpenedInput {
        guard options.rounds == 1, options.formatName.isEmpty else {
            throw .usage("loop and format cannot be used with a publisher's stream")
        }
        let (container, bytes) = try point.nextPublisher(timeout: options.timeout ?? .zero)
        if container == .flv {
            return try PublishedFLV.open(bytes, demuxing(isLocal: false, hasBytes: true), name: options.name)
        }
        let (head, isWhole) = try MediaOpener.head(of: bytes)
        guard transportStream(bytes, head: head, isWhole: isWhole) != nil else {
            throw .failure("the publisher has sent no MPEG-TS")
        }
        return try open(ReplayedBytes(head, then: bytes), isLocal: false, path: location)
    }

    /// Opens `bytes` by what they begin with.
    private func open(_ bytes: MediaBytes, isLocal: Bool, path: String) throws(StageError) -> OpenedInput {
        let isFinite = bytes.byteCount != nil
        let (head, isWhole) = try MediaOpener.head(of: bytes)
        if head.isEmpty { throw .failure("\(name) is empty") }
        var opened: OpenedInput
        if let (packets, cutByteCount) = transportStream(bytes, head: head, isWhole: isWhole) {
            if mayPassWhole, ["", "all"].contains(options.streams) || options.makeFilter != nil {
                let packets =
                    options.makeFilter.map { FilteredBytes(of: packets, name: name, makeFilter: $0) }
                    ?? packets
                let source = TransportStreamSource(
                    name: name, bytes: packets, cutByteCount: cutByteCount, rounds: options.rounds)
                opened = OpenedInput(source: .stream(source))
            } else {
                var reading = demuxing(isLocal: isLocal, hasBytes: true)
                let taken = (bytes as? ProtocolBytes)?.usedOptions ?? []
                reading.settings = options.settings.filter { !taken.contains($0.name) }
                opened = OpenedInput(
                    source: .frames(
                        try TransportStreamDemuxer.open(
                            FFmpeg.load(), reading, bytes: packets, interleaves: isFinite || localPath != nil)
                    ))
            }
        } else if let kind = options.formatName == "concat"
            ? .concat
            : Playlist.kind(head: head, location: path) ?? Playlist.kind(head: head, location: location)
        {
            return try openText(ReplayedBytes(head, then: bytes), of: kind, isLocal: isLocal, path: path)
        } else if scheme != nil, !isLocal, TextFile.lines(head).first.map(MediaOpener.isManifest) == true {
            // A manifest's own address matters to what it names, so FFmpeg opens it itself.
            return try frames(bytes: nil, isLocal: false)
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

    private static func isManifest(_ line: Substring) -> Bool {
        line.hasPrefix("<?xml") || line.hasPrefix("<MPD")
    }

    /// Opens a playlist or a session description.
    private func openText(
        _ bytes: MediaBytes, of kind: Playlist.Kind, isLocal: Bool, path: String
    ) throws(StageError) -> OpenedInput {
        let content = try whole(bytes)
        var lines = TextFile.lines(content)
        if let members = try Playlist.members(in: lines, of: kind, at: path) {
            if members.isEmpty { throw .failure("\(name) is a playlist without members") }
            var notices = Set(members.flatMap(\.notices))
            if TextDecoder.isGuessed(content) { notices.insert(Playlist.encodingNotice) }
            return OpenedInput(source: .list(members), notices: notices.sorted().map { "\(name): \($0)" })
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

    /// All of `bytes`, up to the limit for a list.
    private func whole(_ bytes: MediaBytes) throws(StageError) -> [UInt8] {
        var whole: [UInt8] = []
        let piece = UnsafeMutableRawBufferPointer.allocate(byteCount: 65_536, alignment: 16)
        defer { piece.deallocate() }
        while case let count = try bytes.read(into: piece), count > 0 {
            whole.append(contentsOf: piece[..<count])
            guard whole.count <= Playlist.byteLimit else {
                throw .failure(
                    "\(name) is too long for a playlist: the limit is \(Playlist.byteLimit >> 20) MB")
            }
        }
        return whole
    }

    private func openFile(_ path: String) throws(StageError) -> FileBytes {
        try FileBytes(path: path, timeout: options.timeout ?? .zero)
    }

    private var serverTimeout: Nanoseconds { options.timeout ?? .seconds(10) }

    private var connection: NamedValues { options.trust.settings + headers }

    private var headers: NamedValues { options.headers.settings(keeping: options.settings) }

    /// The user's options for FFmpeg. The headers come last, so that they replace the same options.
    private var settings: NamedValues { options.settings + headers }

    /// The packets of the transport stream in `bytes`, which begin with `head`, and how many bytes stand in front of the
    /// first; `nil` when they are none, or must be sought in.
    private func transportStream(
        _ bytes: MediaBytes, head: [UInt8], isWhole: Bool
    ) -> (packets: MediaBytes, cutByteCount: Int)? {
        let first = TransportStreamProbe.firstPacket(in: head, isWhole: isWhole)
        let spacing = first == nil ? TransportStreamProbe.spacedPackets(in: head) : nil
        guard options.start.count == 0, first != nil || spacing != nil else { return nil }
        var packets = bytes.canSeek && bytes.seek(to: 0) ? bytes : ReplayedBytes(head, then: bytes)
        if let spacing {
            packets = InnerPackets(of: packets, from: spacing.first, distance: spacing.distance)
        }
        // Whole packets in front of the first good one are damaged ones.
        return (packets, (first ?? 0) % TransportStreamProbe.packetByteCount)
    }

    /// What messages call the input.
    private var name: String { location == "-" ? "standard input" : location }

    private func demuxing(isLocal: Bool, hasBytes: Bool) -> Demuxer.Options {
        // A file's own name could begin like a URL, as 12:30.mp4 does.
        let url = location == "-" ? "/dev/stdin" : MediaInput.isFile(location) ? "file:" + location : location
        var demuxing = Demuxer.Options(url: url, name: name)
        demuxing.formatName = options.formatName.isEmpty ? nil : options.formatName
        demuxing.settings = settings
        demuxing.connection = connection
        demuxing.fileRule = options.fileRule
        demuxing.selection = StreamSelection(options.streams)
        // Bytes have a timeout of their own.
        demuxing.timeout = isLocal || hasBytes ? .zero : serverTimeout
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
        return OpenedInput(source: .frames(demuxer), isFinite: isLocal, isLocal: isLocal)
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
        guard isScheme, !scheme.isEmpty, !location.hasPrefix("/"), !FileBytes.exists(location) else {
            return nil
        }
        return scheme.lowercased()
    }
}
