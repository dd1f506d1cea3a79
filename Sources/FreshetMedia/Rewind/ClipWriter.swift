import CFFmpeg
import FreshetCore

/// Writes the frames of a recording as one fragmented MP4, on a timeline that goes on across outages.
final class ClipWriter: FrameWriter {
    /// Why it cannot go on.
    private(set) var failure: StageError?
    /// A track that the header lacks has been left out.
    private(set) var hasLeftOutTrack = false
    /// The header is to say that the video has its parameter sets in its frames. Fewer players open such a file.
    var hasChangingParameterSets = false
    private let output: MuxedBytes
    private var header: MediaFormat?
    private var muxer: MediaMuxer?
    private var timeline = Timeline()
    /// For each track of the present format, its number in the header.
    private var numbers: [Int?] = []
    /// The decoding time of the last frame, and how long the clip goes on after that; in microseconds.
    private var latest: Int64?
    private var remaining: Int64?
    private var end = Int64.max
    /// Where the frames so far end, and what is added to the times of the present part; `nil` before its first frame.
    private var furthest: Int64?
    private var shift: Int64?

    init(into output: MuxedBytes) { self.output = output }

    /// True when the frames of `track` fit the header of `other`. H.264 has its parameter sets in each keyframe.
    static func fits(_ track: MediaTrack, _ other: MediaTrack) -> Bool {
        track.isCoded(like: other) || track.codec == AV_CODEC_ID_H264 && other.codec == track.codec
    }

    /// The next frames follow a gap, which is left out. The earliest of them comes first.
    func beginPart() {
        timeline = Timeline()
        shift = nil
    }

    /// Takes the frames of a further `microseconds`, and no later ones.
    func end(after microseconds: Int64) {
        remaining = microseconds
        end = latest.map { $0 + microseconds } ?? .max
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        do throws(StageError) {
            if case .format(let format) = event { begin(format) }
            if case .frame(let sample) = event, !sample.mayBeCutShort, failure == nil { try write(sample) }
        } catch { failure = error }
        return true
    }

    /// Ends the file. A reader's own end does not, since another may follow.
    func complete() throws(StageError) { try muxer?.finish() }

    private func begin(_ format: MediaFormat) {
        if muxer == nil { header = format }
        timeline.begin(format)
        numbers = format.tracks.map { track in header?.tracks.firstIndex { ClipWriter.fits(track, $0) } }
        if numbers.contains(nil) { hasLeftOutTrack = true }
        if header?.tracks.contains(where: \.isVideo) == true,
            zip(format.tracks, numbers).contains(where: { $0.isVideo && $1 == nil })
        {
            failure = .failure("its video changes in a way that one MP4 file cannot hold")
        }
    }

    private func write(_ sample: Sample) throws(StageError) {
        let placement = timeline.place(sample)
        let shift = shift ?? furthest.map { $0 - placement.decode } ?? 0
        self.shift = shift
        let time = placement.decode + shift
        guard let header, let number = numbers[sample.track], time <= end else { return }
        furthest = max(furthest ?? time, time + placement.duration)
        let track = header.tracks[number]
        track.ffmpeg.move(sample.packet, in: track.timeBase, by: shift, .microseconds)
        if muxer == nil {
            guard number == 0, sample.isKeyframe else { return }
            var options = MediaMuxer.Options(container: .fragmentedMP4, zeroMicroseconds: time)
            options.hasChangingParameterSets = hasChangingParameterSets
            options.advice = "a clip is not transcoded"
            muxer = try MediaMuxer(track.ffmpeg, header, into: output, options)
            if let remaining { end = time + remaining }
        }
        if number == 0 { latest = time }
        sample.track = number
        try muxer?.write(sample)
    }
}
