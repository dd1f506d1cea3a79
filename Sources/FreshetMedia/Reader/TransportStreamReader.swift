import CFFmpeg
import FreshetCore
import FreshetWire

/// Turns MPEG-TS into frames, for live outputs, recordings, backups and the transcoder. It is given bytes and never waits.
///
/// The PMT says which streams there are, and their first frames say how they are coded. No stream holds back another,
/// except at the start and where the PMT replaces a stream (``FirstFrames``), and at another
/// change of tracks (``TrackSet``).
final class TransportStreamReader {
    /// Which streams are read, and for whom.
    enum Purpose {
        /// The first video and the audio of the main program, without damaged frames. With `hasSubtitles`, its DVB
        /// subtitles and teletext are read too.
        case live(hasSubtitles: Bool)
        /// All frames of the selected streams, in the order of their times if it `interleaves`.
        case whole(StreamSelection, interleaves: Bool = false)
    }

    /// So much of a stream is kept while its tables are awaited.
    private static let earlyByteLimit = 8 << 20
    /// So many scrambled packets without a frame mean that nothing can be played.
    private static let scrambledLimit = 1000
    /// Fewer scrambled packets in all may be damage.
    private static let scrambledNoticeCount = 100

    /// True once the first format is made.
    private(set) var hasStarted = false
    /// True once a stream or a program was left out.
    private(set) var hasOthers = false
    private let ffmpeg: FFmpeg
    private let name: String
    private let selection: StreamSelection?
    private let startTimeoutMicroseconds: Int64
    /// The packets before the tables; `nil` once those have come.
    private var early: [UInt8]? = []
    private var framer = TSFramer()
    private var maps: ProgramMaps
    private var readers: ElementaryReaders
    private var first = FirstFrames()
    /// `nil` until the first frames are complete.
    private var tracks: TrackSet?
    /// The events of the tracks before the last replacement.
    private var earlierEvents: [FrameEvent] = []
    private let interleaves: Bool
    private let hasLiveSubtitles: Bool
    private var interleaver: InputInterleaver?
    private var scrambledCount = 0
    /// The scrambled packets of video and audio since the first format.
    private var leftOutCount = 0
    private var hasReportedDamage = false
    private var hasReportedRepair = false
    /// The program of a multiplex that is read.
    private var chosenNumber: UInt16?

    /// A reader of the stream that messages call `name`. At the start it awaits a listed track for the timeout.
    init(_ ffmpeg: FFmpeg, name: String, for purpose: Purpose, startTimeoutMicroseconds: Int64) {
        self.ffmpeg = ffmpeg
        self.name = name
        self.startTimeoutMicroseconds = startTimeoutMicroseconds
        selection = if case .whole(let selection, _) = purpose { selection } else { nil }
        interleaves = if case .whole(_, true) = purpose { true } else { false }
        hasLiveSubtitles = if case .live(true) = purpose { true } else { false }
        maps = ProgramMaps(isMainOnly: selection == nil)
        readers = ElementaryReaders(isLive: selection == nil)
    }

    /// The PIDs that are read, in the order of the PMT.
    var pids: [UInt16] { readers.all.map(\.listed.pid) }
    /// The main program's PCR, in microseconds of the frames' clock.
    var clockMicroseconds: Int64? { readers.all.first?.clock.run.map { $0.upperBound * 100 / 9 } }

    /// True while a stream without a codec is probed that may be audio.
    var hasUnidentifiedAudio: Bool { awaited.contains(where: \.listed.isUnidentified) }

    private var isLive: Bool { selection == nil }

    /// Adds the stream's next bytes.
    func append(_ bytes: UnsafeRawBufferPointer) throws(StageError) {
        try framer.forEachPacket(in: bytes.bytes, read)
    }

    /// The newest picture of a live stream, if it is probably whole. It follows the events so far, and comes again as one
    /// of the next.
    func takeGuess() -> TrackFrame? {
        guard tracks?.isHolding == false else { return nil }
        return readers.all.first(where: \.listed.track.isVideo)?.takeGuess()
    }

    /// True when the stream has audio, or is being scrambled. Video alone may rightly pause for long.
    var expectsSteadyFrames: Bool {
        scrambledCount > 0 || readers.all.contains(where: \.listed.track.isAudio)
    }

    /// Removes and returns the events that are ready.
    func popEvents() -> [FrameEvent] {
        defer {
            earlierEvents = []
            tracks?.events = []
        }
        return earlierEvents + (tracks?.events ?? [])
    }

    /// The caller has waited for the stream's next bytes.
    func noteWait(microseconds: Int64) { interleaver?.noteWait(microseconds: microseconds) }

    /// The stream has stalled: makes events of the frames that are complete.
    func flush() throws(StageError) {
        var ready: [TrackFrame] = []
        for reader in readers.all { try reader.flushPicture(ready: &ready) }
        try pass(ready, drains: true)
    }

    /// The stream has ended: makes events of all that is held. If it `isCutShort`, unfinished frames are left out.
    func finish(isCutShort: Bool = false) throws(StageError) {
        if early != nil { try stopWaitingForTables() }
        var ready: [TrackFrame] = []
        for reader in readers.all { try reader.finish(isCutShort: isCutShort, ready: &ready) }
        if !hasStarted, first.isEmpty, ready.isEmpty, scrambledCount > 0 { throw scrambled }
        try pass(ready, drains: true)
        if tracks == nil, early == nil { try start(drains: true) }
        tracks?.finish()
    }

    private var scrambled: StageError {
        .failure("\(name) is scrambled" + (isLive ? "" : "; descramble it first"))
    }

    private func read(_ bytes: RawSpan) throws(StageError) {
        guard let packet = TSPacket(parsing: bytes), packet.pid != TSPacket.nullPID else { return }
        if maps.update(with: packet, bytes: bytes) { try followMaps() }
        guard let count = early?.count else { return try demultiplex(packet, bytes: bytes) }
        bytes.withUnsafeBytes { early?.append(contentsOf: $0) }
        if packet.scrambling != 0 { scrambledCount += 1 }
        let isScrambled = scrambledCount == TransportStreamReader.scrambledLimit && packet.scrambling != 0
        if count > TransportStreamReader.earlyByteLimit || isScrambled && maps.hasNoFrames {
            try stopWaitingForTables()
        }
    }

    private func stopWaitingForTables() throws(StageError) {
        if maps.stopWaiting() { return try followMaps() }
        early = []
        if !isLive { throw scrambledCount > 0 ? scrambled : .failure("\(name) has no video and no audio") }
    }

    private func demultiplex(_ packet: TSPacket, bytes: RawSpan) throws(StageError) {
        var ready: [TrackFrame] = []
        let (hasProbed, isScrambled) = try readers.append(packet, bytes: bytes, ready: &ready)
        if !ready.isEmpty { try pass(ready, drains: false) }
        if hasProbed { try updateReaders() }
        if isScrambled, hasStarted, !isLive { noteLeftOutPacket() }
        guard isScrambled, !maps.hasAlternative else { return }
        scrambledCount += 1
        // A recording that has begun goes on after a scrambled programme. A multiplex may have clear programs too.
        let limit = TransportStreamReader.scrambledLimit * (isLive ? 1 : readers.all.count)
        if scrambledCount >= limit, isLive || (!hasStarted && first.isEmpty) { throw scrambled }
    }

    private func noteLeftOutPacket() {
        leftOutCount += 1
        guard leftOutCount == TransportStreamReader.scrambledNoticeCount else { return }
        earlierEvents.append(.notice("\(name) has scrambled parts, which are left out"))
    }

    private func followMaps() throws(StageError) {
        readers.forgetProbedCodecs()
        try updateReaders()
        if let former = exchange(&chosenNumber, with: maps.chosenNumber), let chosenNumber,
            chosenNumber != former
        {
            earlierEvents.append(
                .notice(
                    "program \(chosenNumber) is played in place of program \(former), as the first that arrives; "
                        + "--streams p:NUMBER chooses one"))
        }
        if early != nil { scrambledCount = 0 }
        let packets = early.take() ?? []
        for offset in stride(from: 0, to: packets.count, by: TSPacket.byteCount) {
            let bytes = packets.span.bytes.extracting(offset..<offset + TSPacket.byteCount)
            if let packet = TSPacket(parsing: bytes) { try demultiplex(packet, bytes: bytes) }
        }
    }

    private func updateReaders() throws(StageError) {
        let listing = try StreamListing(ffmpeg, of: maps, probed: readers.probedCodecs, name: name)
        let video = listing.streams.first(where: \.track.isVideo)
        let selected = listing.streams.filter {
            selection?.matches(stream: $0.index, of: listing.container.context, ffmpeg)
                ?? ($0.track.isAudio || $0.index == video?.index
                    || hasLiveSubtitles && $0.track.kind == AVMEDIA_TYPE_SUBTITLE)
        }
        let unidentified = listing.streams.filter(\.isUnidentified)
        if isLive, !selected.contains(where: \.track.isPlayed), unidentified.isEmpty {
            throw .failure("the stream's main program has no video and no audio")
        }
        if selected.isEmpty, unidentified.isEmpty, tracks == nil { _ = try medium(of: listing) }
        let playedCount = selected.count { !isLive || $0.track.isPlayed }
        hasOthers = maps.hasOtherPrograms || playedCount < listing.streams.count
        let earlier = readers.all
        var ready: [TrackFrame] = []
        let (added, removed) = try readers.update(
            selected: selected, unidentified: unidentified, ready: &ready)
        if added.isEmpty, removed.isEmpty { return }
        for reader in added { reader.sharesPID = listing.streams.count { $0.pid == reader.listed.pid } > 1 }
        let hasLostTrack = removed.contains { $0.follower.track.isPlayed && $0.follower.track.isKnown }
        let isReplaced = hasLostTrack && added.contains(where: \.listed.track.isPlayed)
        for reader in readers.all where isReplaced { try reader.flushPicture(ready: &ready) }
        if tracks == nil, hasLostTrack {
            for frame in ready { first.append(frame) }
            try start(with: earlier, drains: true)
        } else if tracks != nil {
            try pass(ready, drains: true)
        }
        if isReplaced {
            tracks?.finish()
            earlierEvents += tracks.take()?.events ?? []
            first = FirstFrames(published: earlier.map(\.follower.track))
        }
        for reader in removed { interleaver?.setAwaited(false, stream: reader.number) }
        tracks?.update(
            added: added.filter(\.listed.track.isPlayed).map(\.number),
            removed: removed.filter(\.isSelected).map(\.number))
        ready = []
        for old in removed where old.probedCodec != nil {
            try added.first { $0.listed.pid == old.listed.pid }?.resume(after: old, ready: &ready)
        }
        if !ready.isEmpty { try pass(ready, drains: false) }
    }

    private func pass(_ frames: [TrackFrame], drains: Bool) throws(StageError) {
        if frames.contains(where: \.track.isPlayed) { scrambledCount = 0 }
        guard tracks != nil else {
            for frame in frames { first.append(frame) }
            let isComplete = first.isComplete(
                awaiting: awaited, timeoutMicroseconds: startTimeoutMicroseconds, measuresRate: !isLive)
            if isComplete, !first.isEmpty { try start(drains: drains) }
            return
        }
        let known = frames.filter(\.track.isKnown)
        for frame in interleaver?.interleave(known, drains: drains) ?? known { tracks?.take(frame) }
        tracks?.dropped = []
        reportFaults()
    }

    /// True once a video is left out for more than its first keyframe, as when its parameter sets do not come.
    var hasUndecodableVideo: Bool { readers.all.contains { $0.follower.undecodedKeyframeCount > 1 } }

    private func reportFaults() {
        if !hasReportedDamage, readers.all.contains(where: { $0.hasLeftOutDamage || $0.follower.hasDamage }) {
            hasReportedDamage = true
            tracks?.events.append(
                .notice("\(name) is cut short or damaged: frames that are not whole are left out"))
        }
        if !hasReportedRepair, readers.all.contains(where: \.repair.hasRepaired) {
            hasReportedRepair = true
            tracks?.events.append(.notice(TimestampRepair.notice(of: name)))
        }
    }

    /// The streams that the first format waits for. One without a codec may be audio if it has a language, or if no other
    /// stream is.
    private var awaited: [ElementaryReader] {
        let main = MainTracks.bestAudio(among: readers.all.map(\.listed.track).filter(\.isAudio))
        return readers.all.filter { reader in
            let track = reader.listed.track
            if reader.listed.isUnidentified {
                return reader.probe != nil && (main == nil || track.identity.language != nil)
            }
            return track.isVideo || (isLive ? track === main : track.isAudio)
        }
    }

    /// The service that the selected streams belong to. Throws if the selection names a stream that there is not.
    private func medium(of listing: StreamListing) throws(StageError) -> MediaFormat.Medium {
        let selected = try selection?.streams(ffmpeg, of: listing.container.context, name: name).selected
        if selected?.isEmpty == true {
            throw .failure("\(name) has no audio, video, subtitle or data stream")
        }
        let service = InputProgram.all(of: listing.container.context, ffmpeg).first {
            !$0.streams.isEmpty && (selected ?? []).allSatisfy($0.streams.contains)
        }
        return MediaFormat.Medium(metadata: service?.metadata ?? [], serviceID: service?.id, mayJump: true)
    }

    /// Makes the first format, of the current readers or of `earlier` ones, and passes the first frames.
    private func start(with earlier: [ElementaryReader]? = nil, drains: Bool) throws(StageError) {
        // The SDT may have come since the PMT.
        let listing = try StreamListing(ffmpeg, of: maps, probed: readers.probedCodecs, name: name)
        let selected = (earlier ?? readers.all).filter(\.isSelected)
        var set = TrackSet(
            first.format(of: selected, in: try medium(of: listing)), streams: selected.map(\.number),
            mayStop: true)
        set.listsStreams = true
        set.isLive = isLive
        set.awaitsAllChanges = interleaves
        tracks = set
        hasStarted = true
        if interleaves {
            interleaver = InputInterleaver(
                streamCount: (selected.map(\.number).max() ?? 0) + 1, mayJump: true)
        }
        for reader in selected where reader.listed.track.isPlayed {
            interleaver?.setAwaited(true, stream: reader.number)
        }
        let frames = first.described
        first = FirstFrames()
        try pass(frames, drains: drains)
    }
}
