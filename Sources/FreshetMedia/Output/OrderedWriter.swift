import CFFmpeg
import FreshetCore
import FreshetWire

/// Writes the frames of a transport stream in the order of their times, so that none is sent after it is due.
///
/// libavformat's own interleaving would wait for subtitles and data, and for a fixed time only.
struct OrderedWriter {
    private struct Entry {
        var frame: TrackFrame
        var stream: OutputStream
        /// How much later than other frames of its time it leaves, in microseconds.
        var wait: Int64
    }

    /// A subtitle leaves so many microseconds before the frames of its time. A decoder needs time for its picture, and
    /// FFmpeg draws it late if a picture that is shown after it has come before.
    static let subtitleLead: Int64 = 300_000
    /// Between video, an audio frame may leave one PCR interval later than it is meant to.
    private static let leastLead = 45 * MediaTime.ticksPerSecond / 1000
    /// The usual lead, and the PCR interval by which a smoother may send audio earlier still.
    private static let longestLead = 150 * MediaTime.ticksPerSecond / 1000
    /// The PES header, and that of ADTS.
    private static let headerByteCount = 21
    /// Probing has waited for a track's first frame about as long already.
    private static let timeout = Interleaver<Entry>.Timeout(first: 3_000_000, later: 1_000_000)

    /// What to report, until it is taken.
    var notices: [String] = []
    private let output: OutputContainer
    private let delayMicroseconds: Int64
    private var interleaver = Interleaver<Entry>()
    /// The latest decoding time of video and audio that was written, in microseconds.
    private(set) var clock: Int64?
    /// The muxer may hold audio from this time on to fill a PES packet, and would keep it through a pause.
    private var oldestAudio: Int64?
    /// `nil` where audio leaves as early as video.
    private var audioLead: AudioLead?
    /// The time of the first picture, which no subtitle overtakes.
    private var firstPicture: Int64?
    private let hasVideo: Bool
    private let hasSeveralAudioTracks: Bool
    /// True once audio has had a rate at which a decoder's buffer holds little more than its lead.
    private var hasHighRate: Bool { audioLead?.shortestFill ?? .max < OrderedWriter.longestLead }

    /// A writer to `output`, whose PCR runs `delayMicroseconds` ahead of decoding. It continues the `clock` of another.
    /// If it `fitsBuffers`, audio at a high rate leaves later than that.
    init(
        _ output: OutputContainer, delayMicroseconds: Int64, clock: Int64?, isStored: Bool, fitsBuffers: Bool
    ) {
        audioLead = fitsBuffers ? AudioLead(usual: delayMicroseconds * 27) : nil
        hasVideo = output.streams.contains(where: \.track.isVideo)
        hasSeveralAudioTracks = output.streams.count(where: \.track.isAudio) > 1
        self.output = output
        self.delayMicroseconds = delayMicroseconds
        self.clock = clock
        if isStored, output.streams.contains(where: { $0.track.codec == AV_CODEC_ID_DVB_SUBTITLE }) {
            interleaver.leastLead = OrderedWriter.subtitleLead + delayMicroseconds
        }
        for (index, stream) in output.streams.enumerated() where stream.track.isPlayed {
            // A transcoder's decoder holds the last pictures before a pause until the pause is over.
            let isUnlimited = isStored && stream.track.isVideo && stream.track.attributes.isTranscoded
            interleaver.setTimeout(
                isUnlimited ? .init(first: .max, later: .max) : OrderedWriter.timeout, track: index)
        }
    }

    /// Adds a frame of `track`, and writes those that need not wait.
    mutating func write(_ sample: Sample, of track: MediaTrack, to stream: OutputStream) throws(StageError) {
        let frame = TrackFrame(sample: sample, stream: stream.index, track: track)
        let wait = track.isAudio ? wait(of: frame) : 0
        var time = frame.time + (hasVideo ? wait : 0)
        if track.isVideo { firstPicture = firstPicture ?? time }
        if track.codec == AV_CODEC_ID_DVB_SUBTITLE, let firstPicture {
            time = max(time - OrderedWriter.subtitleLead, min(time, firstPicture + 1))
        }
        interleaver.append(
            Entry(frame: frame, stream: stream, wait: wait), track: stream.index, time: time,
            byteCount: sample.bytes.count,
            isPlayed: track.isPlayed)
        while let entry = interleaver.pop() { try write(entry) }
    }

    /// True when ``drain()`` would make the next frames of a track late.
    var awaitsLaggingTrack: Bool { interleaver.awaitsLaggingTrack(tolerance: delayMicroseconds) }

    /// Removes the frames that wait, and returns each with its PID.
    mutating func takeWaiting() -> [(frame: TrackFrame, pid: Int32)] {
        var waiting: [(frame: TrackFrame, pid: Int32)] = []
        while let entry = interleaver.popEarliest() { waiting.append((entry.frame, entry.stream.pid)) }
        return waiting
    }

    /// Writes all frames that wait.
    mutating func drain() throws(StageError) {
        while let entry = interleaver.popEarliest() { try write(entry) }
    }

    private mutating func wait(of frame: TrackFrame) -> Int64 {
        let duration = (frame.duration > 0 ? frame.duration : frame.track.frameMicroseconds) * 27
        // Only a damaged frame lasts for over a second.
        guard duration <= MediaTime.ticksPerSecond else { return 0 }
        let byteCount = frame.sample.bytes.count + OrderedWriter.headerByteCount
        let bufferSize = OrderedWriter.bufferSize(of: frame.track)
        audioLead?.note(
            byteCount: byteCount, duration: duration, bufferSize: bufferSize, allowance: duration / 2,
            least: max(OrderedWriter.leastLead, duration * 3 / 2))
        return audioLead.map { delayMicroseconds - $0.ticks / 27 } ?? 0
    }

    private static func bufferSize(of track: MediaTrack) -> Int? {
        switch track.codec {
        case AV_CODEC_ID_MP2, AV_CODEC_ID_MP3, AV_CODEC_ID_AAC, AV_CODEC_ID_AAC_LATM:
            track.parameters.pointee.ch_layout.nb_channels > 2
                ? DecoderBufferSize.surroundAAC : DecoderBufferSize.mpegAudio
        case AV_CODEC_ID_AC3, AV_CODEC_ID_EAC3: DecoderBufferSize.ac3
        case AV_CODEC_ID_DTS: DecoderBufferSize.dts
        default: nil
        }
    }

    private mutating func write(_ entry: Entry) throws(StageError) {
        let track = entry.frame.track
        let time = entry.frame.time
        if track.isPlayed {
            if (clock ?? time) - time > delayMicroseconds {
                notices.append(
                    "the \(track.kindName) lags behind the other tracks, so some frames are sent after they are due"
                )
            }
            clock = max(clock ?? time, time)
            if let oldestAudio, time - oldestAudio > delayMicroseconds / 2 {
                try output.writeHeldFrames()
                self.oldestAudio = nil
            }
            if track.isAudio { oldestAudio = oldestAudio ?? time }
        }
        if audioLead != nil, !hasVideo {
            // The audio has the PCR. libavformat puts that one delay before the frame, and adds two delays to all times.
            output.context.pointee.max_delay = Int32(clamping: delayMicroseconds - entry.wait)
            track.ffmpeg.move(
                entry.frame.sample.packet, in: track.timeBase, by: 2 * entry.wait, .microseconds)
        }
        if try !output.write(entry.frame.sample, to: entry.stream, from: track.timeBase) {
            notices.append("damaged \(track.kindName) frames are left out")
        }
        // Short frames that wait to fill a PES packet would come behind later audio, and make a smoother send that early.
        if track.isAudio, hasHighRate, hasSeveralAudioTracks { try output.writeHeldFrames() }
    }
}
