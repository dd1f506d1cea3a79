import CFFmpeg
import FreshetCore

/// Writes coded frames into a container without re-encoding them.
///
/// The frames' times must be continuous (``Timeline``). They keep them but for one common shift, so tracks stay as far
/// apart as they were. A transport stream follows every change of the format with a new PMT version; other containers
/// only take what their header describes.
final class MediaMuxer {
    /// What to write and how.
    struct Options {
        /// What to do about a track that a live output can neither carry nor transcode.
        static let liveAdvice = "re-encode the stream with --transcode all"

        var container: MediaContainer
        /// Options for the muxer, on top of the container's.
        var settings: NamedValues = []
        /// Microseconds of the frames' clock that become zero. A transport stream ignores it.
        var zeroMicroseconds: Int64 = 0
        /// True when zero is the start of the format, so that audio before it is priming.
        var marksPriming = false
        /// The ``MediaMuxer/examples`` of the file before, for a fragmented MP4.
        var examples: [Sample?] = []
        /// An MP4 has video whose parameter sets are not all in its header.
        var hasChangingParameterSets = false
        /// What to do about video or audio that the container cannot carry.
        var advice = "use --transcode auto or another container, or choose other streams with --streams"
        var transport = TransportStreamProgram.Options()
    }

    /// So many notices are remembered, so that they are not reported again.
    private static let reportedLimit = 4096

    /// One sentence for each thing that is left out or changed, until they are taken.
    var notices: [String] = []
    private var reported: Set<String> = []
    private let ffmpeg: FFmpeg
    private let options: Options
    private let bytes: MuxedBytes
    private let program: TransportStreamProgram?
    private var format: MediaFormat
    private var output: OutputContainer?
    /// For a transport stream.
    private var ordered: OrderedWriter?
    /// The stream of each track of the format; `nil` where it is left out.
    private var streamOfTrack: [OutputStream?] = []
    private var zeroMicroseconds: Int64?

    /// Frames that describe the tracks, for the next file of the same format.
    var examples: [Sample?] { output?.examples ?? [] }

    /// Begins a container in `bytes` with all tracks of `format` that it can carry; fails when it can carry none of the
    /// video, or none of the audio.
    init(_ ffmpeg: FFmpeg, _ format: MediaFormat, into bytes: MuxedBytes, _ options: Options)
        throws(StageError)
    {
        self.ffmpeg = ffmpeg
        self.format = format
        self.options = options
        program =
            options.container.muxerName == "mpegts"
            ? TransportStreamProgram(options.transport, into: bytes) : nil
        self.bytes = program?.input ?? bytes
        zeroMicroseconds = program == nil ? options.zeroMicroseconds : nil
        try open(try carriedTracks(of: format))
    }

    /// Goes on with `next`. False when the container cannot: it then takes only the tracks that have not changed, and the
    /// others need a new one.
    func follow(_ next: MediaFormat) throws(StageError) -> Bool {
        let changes = next.changes(since: format)
        let carried = try carriedTracks(of: next)
        let hasOtherCodec = next.hasOtherCodec(than: format)
        bind(next)
        let isCovered = carried.allSatisfy { streamOfTrack[$0] != nil }
        guard program != nil else {
            if isCovered, !changes.isEmpty { notices.append(changes) }
            return isCovered
        }
        let pids = assignPIDs()
        let isDescribed = carried.allSatisfy { index in
            guard let stream = streamOfTrack[index], stream.pid == pids[index] else { return false }
            let identity = next.tracks[index].identity
            return identity.language == nil || identity == stream.track.identity
        }
        if isDescribed, carried.count == output?.streams.count { return true }
        let unchanged = carried.compactMap { streamOfTrack[$0]?.pid == pids[$0] ? pids[$0] : nil }
        try beginVersion(carried, continuing: unchanged)
        if changes.isEmpty { return true }
        let notice = "\(changes); the transport stream has a new PMT version"
        if next.medium.isPlaylist {
            // A loop would repeat it in each pass.
            report(
                notice
                    + (hasOtherCodec
                        ? ", whose new codec some players do not follow; --transcode all avoids that" : ""))
        } else {
            notices.append(notice)
        }
        return true
    }

    /// Goes on with another service name, in new versions of a transport stream's tables.
    func rename(to name: String) throws(StageError) {
        guard let program else { return }
        program.serviceName = name
        try beginVersion(try carriedTracks(of: format), continuing: output?.streams.map(\.pid) ?? [])
    }

    /// Takes the frames of `next` for which the header has a stream, and no others.
    func bind(_ next: MediaFormat) {
        let streams = output?.streams ?? []
        // A stream is known by the track that it took last, or by its own while that is away.
        let known = streams.map { stream in
            streamOfTrack.firstIndex { $0 === stream }.map { format.tracks[$0] } ?? stream.track
        }
        let predecessors = TrackIdentity.predecessors(of: next.tracks, in: known) { $0.isCoded(like: $1) }
        streamOfTrack = predecessors.map { $0.map { streams[$0] } }
        format = next
    }

    /// True when frames of track number `track` are written.
    func takes(track: Int) -> Bool { streamOfTrack[track] != nil }

    /// The video track, or the first one where there is none: the one that segments are cut by.
    var leadingTrack: Int {
        let carried = format.entries.indices.filter { takes(track: $0) && !format.entries[$0].isStopped }
        return carried.first { format.tracks[$0].isVideo } ?? carried.first ?? 0
    }

    /// Writes one frame; frames of tracks that are left out are dropped.
    func write(_ sample: Sample) throws(StageError) {
        guard let output, let stream = streamOfTrack[sample.track] else { return }
        let base = format.tracks[sample.track].timeBase
        // A transport stream keeps the source's times, but has no negative ones: it starts at one second or later.
        let zero =
            zeroMicroseconds
            ?? min(
                0, ffmpeg.calls.av_rescale_q(sample.packet.pointee.dts, base, .microseconds) / 1_000_000 - 1)
            * 1_000_000
        zeroMicroseconds = zero
        ffmpeg.move(sample.packet, in: base, by: -zero, .microseconds)
        // Readers of Matroska take no negative time for a subtitle, which may begin with the audio's priming.
        if program == nil, stream.track.kind == AVMEDIA_TYPE_SUBTITLE, sample.packet.pointee.pts < 0 {
            sample.packet.pointee.pts = 0
            sample.packet.pointee.dts = 0
        }
        if sample.isHidden, stream.track.isVideo {
            report(
                "pictures that the input's edit list hides are copied, since others need them; --transcode all removes them"
            )
        }
        if ordered != nil {
            try ordered?.write(sample, of: format.tracks[sample.track], to: stream)
            while let notice = ordered?.notices.popLast() { report(notice) }
        } else if try !output.write(sample, to: stream, from: base) {
            report("damaged \(stream.track.kindName) frames are left out")
        }
    }

    /// Hands what is complete to the bytes' owner.
    func flush() { output?.flush() }

    /// Writes the frames that wait to be interleaved, unless they wait for a track that lags.
    func drain() throws(StageError) {
        if ordered?.awaitsLaggingTrack == false { try ordered?.drain() }
        try output?.drain()
    }

    /// Ends a part of a transport stream. The next one begins with the tables.
    func endSegment() throws(StageError) {
        try ordered?.drain()
        try output?.endSegment()
    }

    /// Writes `packets` of a transport stream's tables again, with the next continuity counters.
    func repeatTables(_ packets: [UInt8]) { _ = packets.withUnsafeBytes(bytes.write) }

    /// Ends the container.
    func finish() throws(StageError) {
        try endVersion()
        program?.finish()
    }

    /// Begins new tables for the `carried` tracks. The last frames of the `continuing` PIDs go on waiting behind them:
    /// written now, they would make the next frames of another track late.
    private func beginVersion(_ carried: [Int], continuing pids: [Int32]) throws(StageError) {
        let waiting = ordered?.takeWaiting() ?? []
        let endedCount = waiting.lastIndex { !pids.contains($0.pid) }.map { $0 + 1 } ?? 0
        try writeAgain(waiting[..<endedCount])
        try endVersion()
        try open(carried)
        try writeAgain(waiting[endedCount...])
    }

    private func writeAgain(_ frames: ArraySlice<(frame: TrackFrame, pid: Int32)>) throws(StageError) {
        for (frame, pid) in frames {
            guard let stream = output?.streams.first(where: { $0.pid == pid }) else { continue }
            try ordered?.write(frame.sample, of: frame.track, to: stream)
        }
    }

    /// Ends what the current header describes.
    private func endVersion() throws(StageError) {
        try ordered?.drain()
        try output?.finish()
    }

    private func report(_ notice: String) {
        if reported.count == MediaMuxer.reportedLimit { reported.removeAll() }
        if reported.insert(notice).inserted { notices.append(notice) }
    }

    /// The numbers of the tracks that the container takes now; tells of the others.
    private func carriedTracks(of format: MediaFormat) throws(StageError) -> [Int] {
        let container = options.container
        var (carried, refused): ([Int], [MediaTrack]) = ([], [])
        // These containers cannot mark a default track, so players take the first.
        let isByOrder = container.isTransportStream || container.isElementary
        for index in isByOrder ? format.mainAudioFirst : Array(format.tracks.indices)
        where !format.entries[index].isStopped {
            let track = format.tracks[index]
            if !track.isKnown {
                report("the \(track.name) has not begun: left out until it does")
            } else if !container.carries(track) {
                refused.append(track)
            } else if container.isElementary, !carried.isEmpty {
                report("\(container.name) holds one audio track: the others are left out")
            } else {
                carried.append(index)
            }
        }
        for track in refused {
            let isNeeded =
                track.isAudio || (track.isVideo && !container.isAudioOnly && !track.isAttachedPicture)
            // Once a container runs, losing all of it is worse than losing a track.
            if isNeeded, output == nil, !carried.contains(where: { format.tracks[$0].kind == track.kind }) {
                throw .failure("\(container.name) cannot carry \(track.name); \(options.advice)")
            }
            report("\(container.name) cannot carry \(track.name): left out")
        }
        if carried.isEmpty, output == nil, format.tracks.allSatisfy(\.isKnown) {
            throw .failure("\(container.name) can carry none of the input's streams")
        }
        return carried
    }

    /// The PID of each track by its number; none outside a transport stream.
    private func assignPIDs() -> [Int: Int32] {
        let numbers = format.mainAudioFirst.filter {
            format.tracks[$0].isKnown && options.container.carries(format.tracks[$0])
        }
        return Dictionary(
            uniqueKeysWithValues: zip(numbers, program?.pids(of: numbers.map { format.tracks[$0] }) ?? []))
    }

    /// Writes a header for the `carried` tracks.
    private func open(_ carried: [Int]) throws(StageError) {
        let earlier = output?.streams ?? []
        let pids = assignPIDs()
        streamOfTrack = Array(repeating: nil, count: format.tracks.count)
        output = nil
        if carried.isEmpty { return }
        let output = try OutputContainer(ffmpeg, options.container, into: bytes)
        // So long is a track awaited that is behind the others.
        output.context.pointee.max_interleave_delta = 1_000_000
        for index in carried {
            let (track, priming) = (format.tracks[index], format.entries[index].primingMicroseconds)
            let stream = try output.addStream(track, pid: pids[index] ?? 0)
            stream.lastDecode = earlier.first { $0.pid == stream.pid }?.lastDecode
            streamOfTrack[index] = stream
            if options.hasChangingParameterSets { stream.markInBandParameterSets() }
            // MP4 marks priming by the edit list that libavformat makes of negative times.
            if options.marksPriming, priming > 0, options.container.muxerName == "matroska" {
                stream.markPriming(microseconds: priming)
                output.context.pointee.avoid_negative_ts = Int32(AVFMT_AVOID_NEG_TS_DISABLED)
            }
            if stream.losesAspect {
                report(
                    "\(options.container.name) cannot carry the pixel aspect ratio \(track.pixelAspect.text) of this "
                        + "\(track.name); --transcode all keeps it")
            }
            if track.orientation != .upright, !options.container.keepsRotation {
                report(
                    "\(options.container.name) cannot carry the video's \(track.orientation.text); "
                        + "--transcode all turns the picture upright")
            }
        }
        let header = program?.beginVersion(of: format.medium, in: output)
        if let notice = header?.notice { report(notice) }
        try output.begin(
            settings: options.settings + (header?.settings ?? []),
            metadata: format.medium.metadata + (header?.metadata ?? []), examples: options.examples)
        self.output = output
        guard program != nil else { return }
        ordered = OrderedWriter(
            output, delayMicroseconds: options.transport.delayMicroseconds, clock: ordered?.clock,
            isStored: format.medium.isStored, fitsBuffers: options.transport.isClocked)
    }
}
