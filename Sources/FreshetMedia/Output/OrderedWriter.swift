import CFFmpeg
import FreshetCore

/// Writes the frames of a transport stream in the order of their times, so that none is sent after it is due.
///
/// libavformat's own interleaving would wait for subtitles and data, and for a fixed time only.
struct OrderedWriter {
    private struct Entry {
        var frame: TrackFrame
        var stream: OutputStream
    }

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

    /// A writer to `output`, whose PCR runs `delayMicroseconds` ahead of decoding. It continues the `clock` of another.
    init(_ output: OutputContainer, delayMicroseconds: Int64, clock: Int64?, isStored: Bool) {
        self.output = output
        self.delayMicroseconds = delayMicroseconds
        self.clock = clock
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
        interleaver.append(
            Entry(frame: frame, stream: stream), track: stream.index, time: frame.time,
            byteCount: sample.bytes.count,
            isPlayed: track.isPlayed)
        while let entry = interleaver.pop() { try write(entry) }
    }

    /// True when ``drain()`` would make the next frames of a track late.
    var awaitsLaggingTrack: Bool { interleaver.awaitsLaggingTrack(tolerance: delayMicroseconds) }

    /// Writes all frames that wait.
    mutating func drain() throws(StageError) {
        while let entry = interleaver.popEarliest() { try write(entry) }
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
        if try !output.write(entry.frame.sample, to: entry.stream, from: track.timeBase) {
            notices.append("damaged \(track.kindName) frames are left out")
        }
    }
}
