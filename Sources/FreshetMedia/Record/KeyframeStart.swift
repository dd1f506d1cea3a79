import CFFmpeg
import FreshetCore

/// Lets a recording that joins a video between two keyframes begin its video with the next one.
///
/// Frames are held until the first keyframe. The pictures before it are left out. Where no keyframe comes,
/// or the video begins late, all frames pass. So do those of a format with several videos.
final class KeyframeStart: FrameWriter {
    /// What becomes of the other tracks before that keyframe.
    enum EarlyAudio {
        case kept
        /// The keyframe is shown from their start. MP4 would otherwise need an empty edit, which VLC and Firefox ignore, so
        /// that they play the whole file out of sync.
        case keptUnderKeyframe
        /// They would use up a limited duration.
        case leftOut
    }

    /// For so long the other tracks wait for the video's first picture, in microseconds.
    private static let pictureTimeout: Int64 = 1_000_000
    private static let keyframeTimeout = StreamCutter.keyframeTimeoutMicroseconds

    /// Gets the microseconds of pictures that are left out when a recording goes on after an outage.
    var onLoss: (Int64) -> Void = { _ in }
    private var hasFinished = false
    private let output: FrameWriter
    private let earlyAudio: EarlyAudio
    private var format = MediaFormat([], .init())
    private var isFormatGiven = false
    /// The frames so far; `nil` once the recording has begun.
    private var held: [TrackFrame]? = []
    private var heldByteCount = 0
    /// The decoding time of each track's first frame that is held.
    private var firstTimes: [Int: Int64] = [:]
    /// The video whose first keyframe was awaited, and which of its next pictures can be decoded.
    private var joined: (video: Int, start: DecodableStart)?

    init(into output: FrameWriter, earlyAudio: EarlyAudio) {
        self.output = output
        self.earlyAudio = earlyAudio
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        switch event {
        case .notice: return try output.take(event)
        case .format(let next):
            if held?.isEmpty == false, try !release() { return false }
            format = next
            isFormatGiven = false
            joined = nil
            return held != nil && video != nil ? true : try giveFormat()
        case .frame(let sample):
            let frame = TrackFrame(sample, in: format)
            guard held != nil else { return try give(frame) }
            if let video, frame.stream == video, sample.isKeyframe, firstTimes[video] != nil {
                return try begin(at: frame)
            }
            return try hold(frame)
        }
    }

    /// A later frame begins a recording again.
    override func finish() throws(StageError) {
        do throws(StageError) { if held?.isEmpty == false { _ = try release() } } catch {
            try? output.finish()
            throw error
        }
        held = []
        joined = nil
        hasFinished = true
        try output.finish()
    }

    /// The number of the only video, if that runs.
    private var video: Int? {
        let videos = format.entries.indices.filter {
            format.tracks[$0].isVideo && format.tracks[$0].movesClock
        }
        guard videos.count == 1, format.tracks[videos[0]].isKnown, !format.entries[videos[0]].isStopped else {
            return nil
        }
        return videos[0]
    }

    private func hold(_ frame: TrackFrame) throws(StageError) -> Bool {
        held?.append(frame)
        heldByteCount += frame.sample.bytes.count + InterleaveLimits.frameOverhead
        let first = firstTimes[frame.stream] ?? frame.time
        firstTimes[frame.stream] = first
        guard let video, !(frame.stream == video && frame.sample.isKeyframe) else { return try release() }
        let timeout = firstTimes[video] == nil ? KeyframeStart.pictureTimeout : KeyframeStart.keyframeTimeout
        let isOver = frame.track.movesClock && abs(frame.time - first) > timeout
        return isOver || heldByteCount > InterleaveLimits.byteCount ? try release() : true
    }

    private func begin(at keyframe: TrackFrame) throws(StageError) -> Bool {
        let missed = keyframe.time - (firstTimes[keyframe.stream] ?? keyframe.time)
        if hasFinished { onLoss(missed) }
        let tenths = max(1, (missed + 50_000) / 100_000)
        let subject = earlyAudio == .leftOut ? "recording" : "video"
        var notice =
            "the \(subject) begins at the first keyframe; the \(tenths / 10).\(tenths % 10) s before it cannot be decoded"
        var start = DecodableStart()
        _ = start.admits(keyframe)
        var others = (held ?? []).filter { $0.stream != keyframe.stream }
        if earlyAudio == .leftOut { others.removeAll { $0.time < keyframe.time } }
        let packet = keyframe.sample.packet
        let shown = keyframe.track.microseconds(packet.pointee.pts)
        // A time that is further off is on the clock of another program.
        let leads = others.filter(\.track.movesClock).map { shown - $0.time }
        let lead = leads.filter((0...2 * KeyframeStart.keyframeTimeout).contains).max() ?? 0
        held = others + [keyframe]
        if earlyAudio == .keptUnderKeyframe, lead > 0 {
            let decode = packet.pointee.dts
            keyframe.track.ffmpeg.move(packet, in: keyframe.track.timeBase, by: -lead, .microseconds)
            packet.pointee.duration += decode - packet.pointee.dts
            held = [keyframe] + others
            notice += ", and the keyframe is shown from the start"
        }
        var medium = format.medium
        medium.startMicroseconds = earlyAudio == .leftOut ? keyframe.time : shown - lead
        format = MediaFormat(format.entries.map { .init(track: $0.track, isStopped: $0.isStopped) }, medium)
        isFormatGiven = false
        guard try output.take(.notice(notice)), try release() else { return false }
        joined = (keyframe.stream, start)
        return true
    }

    private func release() throws(StageError) -> Bool {
        let frames = held.take() ?? []
        heldByteCount = 0
        firstTimes = [:]
        guard try giveFormat() else { return false }
        for frame in frames where try !give(frame) { return false }
        return true
    }

    private func giveFormat() throws(StageError) -> Bool {
        exchange(&isFormatGiven, with: true) ? true : try output.take(.format(format))
    }

    private func give(_ frame: TrackFrame) throws(StageError) -> Bool {
        if frame.stream == joined?.video, joined?.start.admits(frame) == false { return true }
        return try output.take(.frame(frame.sample))
    }
}
