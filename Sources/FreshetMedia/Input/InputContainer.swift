import CFFmpeg
import FreshetCore
import Glibc

/// An input that libavformat has opened and probed; gives its packets as they are.
final class InputContainer {
    /// What to open and how.
    struct Options {
        /// What FFmpeg opens: a path or a URL. Not opened where bytes are given.
        var url: String
        /// What messages call it.
        var name: String
        /// The container or device format, where it must not be guessed.
        var formatName: String?
        /// Options for the protocol and the container.
        var settings: NamedValues = []
        /// Options for every connection, also those that the container opens: TLS and request headers.
        var connection: NamedValues = []
        /// Which files FFmpeg may open.
        var fileRule = FileRule.unrestricted
        /// Which streams.
        var selection = StreamSelection("")
        /// How long a server may be silent; zero is for ever.
        var timeout = Nanoseconds.zero
        /// Replaces that.
        var patience: ConnectionPatience?
        /// Is told what is missing.
        var gaps: StreamGaps?
        /// What live HLS goes on from.
        var playlistRestart: PlaylistRestart?
        /// How much of the stream to probe for streams that have not begun, in microseconds; `nil` is FFmpeg's choice.
        var analyzeMicroseconds: Int64?
        /// Where to start, in microseconds from the medium's start.
        var startMicroseconds: Int64 = 0
        /// True when nothing interrupts it: a local file, or bytes that end by themselves.
        var isLocal = false
        /// False to read the header only.
        var isProbed = true
        /// True when subtitles are converted, which needs each of them before its pictures.
        var needsSubtitlesEarly = false

        /// The defaults for `url`, which messages call `name`.
        init(url: String, name: String? = nil) {
            self.url = url
            self.name = name ?? url
        }
    }

    /// A subtitle that is shown at the start may have begun so many microseconds before.
    static let subtitleLookBack: Int64 = 10_000_000
    /// What libavformat logs, and tells in no other way, of a Matroska file that is cut short or damaged.
    private static let earlyEnd = ["ended prematurely", "invalid as first byte of an EBML number"]

    /// The format context; owned by this object.
    let context: UnsafeMutablePointer<AVFormatContext>
    /// True once a frame was left out because the medium ends, or is damaged, inside it.
    private(set) var isCutShort = false
    /// The names of the settings that the protocol or the container has taken.
    let usedOptions: Set<String>
    private let ffmpeg: FFmpeg
    private let options: Options
    private let bridge: InputBridge?
    private let nested: NestedInputs
    private var faults: SegmentFaults
    private let use: FileInUse?
    private let timeout: SilenceTimeout
    /// For a segmented stream: the monotonic time, in nanoseconds, until which the frames read so far play; and the
    /// decoding time of the last frame of the stream that is counted.
    private var playedUntil: Int64 = 0
    private var counted: (stream: Int32, time: Int64)?

    /// Opens what `options` say; from `bytes` where they are given.
    init(_ ffmpeg: FFmpeg, _ options: Options, bytes: MediaBytes?) throws(StageError) {
        self.ffmpeg = ffmpeg
        self.options = options
        let timeout = SilenceTimeout(options.timeout, patience: options.patience)
        let bridge = bytes.map { InputBridge(ffmpeg, $0, timeout: timeout) }
        (self.timeout, self.bridge) = (timeout, bridge)
        use = FileInUse(path: options.url.hasPrefix("file:") ? String(options.url.dropFirst(5)) : options.url)
        let inputFormat = try InputContainer.inputFormat(ffmpeg, options.formatName)
        var opened = ffmpeg.calls.avformat_alloc_context()
        guard let context = opened else { throw .failure("out of memory for an input") }
        context.pointee.pb = bridge?.context
        if !options.isLocal { context.pointee.interrupt_callback = timeout.callback }
        // Frames that a container leaves without a presentation time get the one their order implies.
        context.pointee.flags |= AVFMT_FLAG_GENPTS
        if let duration = options.analyzeMicroseconds { context.pointee.max_analyze_duration = duration }
        let nested = NestedInputs(
            ffmpeg, of: context, connection: options.connection, rule: options.fileRule, timeout: timeout,
            requestTimeout: options.timeout * 4 / 5)
        self.nested = nested
        let fixed =
            NestedInputs.settings + (options.playlistRestart == nil ? [] : [("live_start_index", "0")])
        var settings = OptionDictionary(
            ffmpeg, NestedInputs.defaults + options.connection + options.settings + fixed)
        ffmpeg.forgetLog()
        timeout.restart()
        var faults = SegmentFaults()
        let code = faults.watch(context) {
            ffmpeg.calls.avformat_open_input(&opened, options.url, inputFormat, &settings.pointer)
        }
        if code < 0 {
            throw nested.refusal ?? InputContainer.openFailure(code, ffmpeg, options.name, bridge, timeout)
        }
        (self.context, self.faults) = (context, faults)
        formatName = String(cString: context.pointee.iformat.pointee.name)
        isSegmented = formatName == "hls" || formatName == "dash"
        isMP4 = formatName.hasPrefix("mov,")
        usedOptions = settings.taken(of: options.settings)
        timeout.watched = context
        timeout.noteConnection(to: options.url)
        if formatName == "flv" { cffmpeg_release_zero_pages(context) }
        if bridge != nil, options.url.contains("://"), formatName == "mpjpeg" { useArrivalTimes() }
        // It would be taken for a live one, and begin near its end.
        if formatName == "hls", nested.hasCutPlaylist || nested.isCutShort(context.pointee.pb) {
            throw .failure("cannot open \(options.name): a playlist is cut short")
        }
        if options.isProbed { try probe() }
        // Probing also reads the renditions that are left out, and a live stream may be joined at any segment.
        let kinds = (0..<Int(context.pointee.nb_streams)).map {
            context.pointee.streams[$0]?.pointee.codecpar.pointee.codec_type
        }
        let hasOneRendition = kinds.count { $0 == AVMEDIA_TYPE_VIDEO } <= 1
        self.faults.takePlaylistFault(isGap: !kinds.contains(AVMEDIA_TYPE_AUDIO), for: options.gaps)
        self.faults.take(areGaps: hasOneRendition && context.pointee.duration > 0, for: options.gaps)
        (self.faults.isDASH, self.faults.formerRestart) = (formatName == "dash", options.playlistRestart)
        if isSegmented, context.pointee.duration > 0 { self.faults.statedLength = context.pointee.duration }
    }

    deinit {
        timeout.watched = nil
        var context: UnsafeMutablePointer<AVFormatContext>? = context
        ffmpeg.calls.avformat_close_input(&context)
    }

    /// The name of the demuxer.
    let formatName: String
    /// True once after segments were left out.
    func takeMissedSegments() -> Bool { exchange(&faults.hasNews, with: false) }
    /// At the end: how many microseconds of HLS or DASH have not come, although no segment was left out.
    var shortfall: Int64? { MediaInterrupt.isRequested ? nil : faults.shortfall }
    /// Set when live HLS has failed because its playlist has started again.
    var playlistRestart: PlaylistRestart? { nested.hasRestarted ? faults.restart : nil }
    /// True for HLS and DASH.
    let isSegmented: Bool
    /// True for MP4 and QuickTime.
    let isMP4: Bool
    /// True for Matroska and WebM.
    var isMatroska: Bool { formatName.hasPrefix("matroska") }
    /// True when the container's clock may jump (transport streams).
    var mayJump: Bool { context.pointee.iformat.pointee.flags & AVFMT_TS_DISCONT != 0 }
    /// True when the container has no presentation times.
    var hasOnlyDecodeTimes: Bool {
        context.pointee.iformat.pointee.flags & AVFMT_NOTIMESTAMPS != 0
            || ["avi", "asf"].contains(formatName)
    }
    /// How many streams of subtitles it has.
    var subtitleCount: Int { StreamSelection.subtitleCount(of: context) }
    /// When the first frame is shown, in microseconds of the medium's clock.
    var startMicroseconds: Int64 {
        ffmpeg.isClockTime(context.pointee.start_time, in: .microseconds) ? context.pointee.start_time : 0
    }

    /// How long the medium plays, unless that is only estimated. Its video decides where the audio is about as long, as
    /// it does in a playlist.
    var statedMicroseconds: Int64? {
        // These containers state when the medium ends.
        let isEnd = formatName == "flv" || isMatroska
        let duration = context.pointee.duration
        let whole =
            duration - (isEnd && (0..<max(0, duration)).contains(startMicroseconds) ? startMicroseconds : 0)
        guard whole > 0, ffmpeg.isClockTime(whole, in: .microseconds),
            context.pointee.duration_estimation_method != AVFMT_DURATION_FROM_BITRATE
        else {
            return nil
        }
        let videos = (0..<Int(context.pointee.nb_streams)).compactMap { context.pointee.streams[$0]?.pointee }
            .filter {
                $0.codecpar.pointee.codec_type == AVMEDIA_TYPE_VIDEO
                    && ffmpeg.isClockTime($0.duration, in: $0.time_base)
            }
            .map { ffmpeg.calls.av_rescale_q($0.duration, $0.time_base, .microseconds) }
        return videos.first { $0 > 0 && abs(whole - $0) <= AudioJoiner.reach / 27 } ?? whole
    }

    /// When the first frame of stream number `index` is shown, where that is known.
    func startMicroseconds(ofStream index: Int) -> Int64? {
        guard let stream = context.pointee.streams[index]?.pointee,
            ffmpeg.isClockTime(stream.start_time, in: stream.time_base)
        else { return nil }
        return ffmpeg.calls.av_rescale_q(stream.start_time, stream.time_base, .microseconds)
    }

    /// The pictures of a multipart response have no times, and each is shown when it comes. libavformat would count 25 a
    /// second, also in its time base.
    private func useArrivalTimes() {
        context.pointee.use_wallclock_as_timestamps = 1
        context.pointee.fps_probe_size = 0
        context.pointee.streams[0]?.pointee.time_base = AVRational(num: 1, den: 1000)
    }

    private func probe() throws(StageError) {
        timeout.restart()
        let code = faults.watch(context) { ffmpeg.calls.avformat_find_stream_info(context, nil) }
        // Probing has freed 2 MB of decoders, which malloc would keep for as long as a live input plays.
        if !options.isLocal { cffmpeg_release_free_pages() }
        if let refusal = nested.refusal { throw refusal }
        let streams = (0..<Int(context.pointee.nb_streams)).compactMap { context.pointee.streams[$0] }
        let hasMedia = streams.contains {
            $0.pointee.codecpar.pointee.width > 0 || $0.pointee.start_time != unknownTimestamp
        }
        // What came before the source fell silent is given first.
        if timeout.hasExpired ? !hasMedia : code < 0 {
            throw InputContainer.openFailure(code, ffmpeg, options.name, bridge, timeout)
        }
        isCutShort = ffmpeg.hasLogged(oneOf: InputContainer.earlyEnd)
        if streams.contains(where: {
            !MediaTrack.sideData(of: $0, types: [AV_PKT_DATA_ENCRYPTION_INIT_INFO]).isEmpty
        }) {
            throw .failure("\(options.name) is encrypted; decrypt it first")
        }
        guard (1..<max(1, statedMicroseconds ?? .max)).contains(options.startMicroseconds) else { return }
        let lookBack = options.needsSubtitlesEarly && subtitleCount > 0 ? InputContainer.subtitleLookBack : 0
        let target = startMicroseconds + max(0, options.startMicroseconds - lookBack)
        // A file in which FFmpeg cannot seek is read up to the start.
        if ffmpeg.calls.av_seek_frame(context, -1, target, AVSEEK_FLAG_BACKWARD) < 0, !options.isLocal {
            throw .failure("cannot start \(options.name) later: it is not seekable")
        }
    }

    /// The next packet that is not empty or cut short; `nil` at the end.
    func read() throws(StageError) -> Sample? {
        let sample = try Sample(ffmpeg)
        let packet = sample.packet
        var isRepeating = false
        while true {
            if !isRepeating { timeout.restart() }
            let code = faults.watch(context) { ffmpeg.calls.av_read_frame(context, packet) }
            if let refusal = nested.refusal { throw refusal }
            faults.take(areGaps: true, for: options.gaps)
            if !MediaInterrupt.isRequested, faults.endsInput(isAtEnd: code < 0) {
                throw .failure(
                    "\(options.name) broke off: \(nested.lastFailure ?? timeout.explain(code, ffmpeg))")
            }
            if code >= 0 || code == Int32(CFFMPEG_EOF), context.pointee.pb?.pointee.eof_reached == 1,
                ffmpeg.hasLogged(oneOf: InputContainer.earlyEnd)
            {
                isCutShort = true
            }
            if code == Int32(CFFMPEG_AGAIN), !MediaInterrupt.isRequested, !timeout.hasExpired { continue }
            if code < 0 {
                try checkEnd(code)
                if !MediaInterrupt.isRequested, let offset = faults.nextResumption() {
                    _ = ffmpeg.calls.av_seek_frame(
                        context, -1, startMicroseconds + offset, AVSEEK_FLAG_BACKWARD)
                    continue
                }
                return nil
            }
            if ffmpeg.calls.av_packet_get_side_data(packet, AV_PKT_DATA_ENCRYPTION_INFO, nil) != nil {
                throw .failure("\(options.name) is encrypted; decrypt it first")
            }
            // In a transport stream the mark means a lost packet, and the frame is given as it came.
            if packet.pointee.flags & AV_PKT_FLAG_CORRUPT != 0, !mayJump {
                isCutShort = true
            } else if isMP4 || isSegmented, isBlank(sample) {
                // A segment that ends so has been reported.
                if isMP4 { isCutShort = true }
            } else if packet.pointee.size > 0 {
                let step = isSegmented ? followSegments(packet.pointee) : .usual
                // The demuxer does not follow another initialization section, so a splice of MP4 may lose frames.
                if step == .spliced, nested.hasTransportStreams { sample.followsPause = true }
                if step != .repeated { return sample }
                isRepeating = true
                // The demuxer of live DASH fetches its newest segment again and again, until there is another.
                if faults.statedLength == nil { usleep(1000) }
            }
            ffmpeg.calls.av_packet_unref(packet)
        }
    }

    /// True for a frame of zeros, as a power cut or an unfinished download leaves, in a codec that has none.
    private func isBlank(_ sample: Sample) -> Bool {
        guard sample.bytes.count >= 4, sample.bytes.allSatisfy({ $0 == 0 }) else { return false }
        let codec = context.pointee.streams[sample.track]?.pointee.codecpar.pointee.codec_id
        return [AV_CODEC_ID_H264, AV_CODEC_ID_HEVC, AV_CODEC_ID_AV1, AV_CODEC_ID_AAC].contains(codec)
    }

    private func followSegments(_ packet: AVPacket) -> SegmentFaults.Step {
        guard let stream = context.pointee.streams[Int(packet.stream_index)]?.pointee,
            ffmpeg.isClockTime(packet.dts, in: stream.time_base)
        else { return .usual }
        var step = SegmentFaults.Step.usual
        let time = ffmpeg.calls.av_rescale_q(packet.dts, stream.time_base, .microseconds)
        let kind = stream.codecpar.pointee.codec_type
        let isPlayed = kind == AVMEDIA_TYPE_VIDEO || kind == AVMEDIA_TYPE_AUDIO
        // Probing has also read frames of the streams that are left out.
        if isPlayed, stream.discard != AVDISCARD_ALL, stream.attached_pic.size == 0 {
            let skipped = options.startMicroseconds > 0 ? time - startMicroseconds : 0
            step = faults.note(
                time: time, of: packet.stream_index, isAudio: kind == AVMEDIA_TYPE_AUDIO, skipped: skipped,
                for: options.gaps)
            if faults.isDASH || nested.hasSeveralPlaylists { faults.hasSeparateTracks = true }
        }
        if step != .repeated, options.timeout.count > 0,
            counted?.stream ?? packet.stream_index == packet.stream_index
        {
            allowForSegments(until: time, of: packet.stream_index)
        }
        return step
    }

    /// A live HLS or DASH server has nothing new until the segments that it has given have played: up to a minute of
    /// that time is not silence.
    private func allowForSegments(until time: Int64, of stream: Int32) {
        let step = min(max(0, time - (counted?.time ?? time)), 1_000_000) * 1000
        let now = SilenceTimeout.now()
        counted = (stream, time)
        playedUntil = min(max(playedUntil, now) + step, now + 60_000_000_000)
        timeout.graceInterval = playedUntil - now
    }

    /// Throws unless the error `code` is a normal end.
    private func checkEnd(_ code: Int32) throws(StageError) {
        if let failure = bridge?.failure { throw failure }
        if MediaInterrupt.isRequested { return }
        if !timeout.hasExpired {
            let hasLength = context.pointee.pb.map { $0.pointee.seekable != 0 } ?? true
            if ProtocolBytes.isNormalEnd(code, of: options.url, hasLength: hasLength) { return }
        }
        if code == Int32(CFFMPEG_INVALID_DATA), bridge?.canSeek == false {
            throw .failure(
                "\(options.name) cannot be read in order: its index is at its end, or it is cut short; "
                    + "give the file itself (\(ffmpeg.explain(code)))")
        }
        throw .failure("\(options.name) broke off: \(timeout.explain(code, ffmpeg))")
    }

    private static func inputFormat(
        _ ffmpeg: FFmpeg, _ name: String?
    ) throws(StageError) -> UnsafePointer<AVInputFormat>? {
        guard let name else { return nil }
        if let found = ffmpeg.calls.av_find_input_format(name) { return found }
        if cffmpeg_load_devices() == 0, let found = ffmpeg.calls.av_find_input_format(name) { return found }
        throw .usage(
            "FFmpeg has no input format or device '\(name)'; see ffmpeg -formats and ffmpeg -devices")
    }

    private static func openFailure(
        _ code: Int32, _ ffmpeg: FFmpeg, _ name: String, _ bridge: InputBridge?, _ timeout: SilenceTimeout
    ) -> StageError {
        if let failure = bridge?.failure { return failure }
        let reason = timeout.explain(code, ffmpeg)
        if !timeout.hasExpired, code == Int32(CFFMPEG_INVALID_DATA) || code == Int32(CFFMPEG_EOF),
            !reason.contains("certificate")
        {
            return .failure("\(name) is not media that FFmpeg can read, or is cut short (\(reason))")
        }
        return .failure("cannot open \(name): \(reason)")
    }
}
