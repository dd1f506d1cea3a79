import CFFmpeg
import FreshetCore
import FreshetWire

/// Makes chunks of at most one video and one audio track. A change of their coding begins a new run, at a keyframe.
/// If only the video has changed, that run continues the times and the audio of the last one.
final class ChunkMuxer: FrameWriter {
    /// Audio may begin this much before the first picture.
    private static let leadMicroseconds: Int64 = 2_000_000
    /// So much audio makes a chunk of its own.
    private static let audioMicroseconds: Int64 = 40_000
    /// Chunks wait for the first audio, which the header needs. The audio is declared stopped long before this many.
    private static let waitingLimit = 2048
    private static let earlyAudioLimit = 256

    /// The stream's own tracks, from the next format on.
    var source: [CodecLabel] = []
    private let transcoding: ChunkRemuxer.Transcoding
    private let output: (ChunkRemuxer.Output) -> Void
    private var header = ChunkHeader()
    private var tracks: [MediaTrack] = []
    private var timeline = Timeline()
    /// The tracks that chunks are made of.
    private var (videoTrack, audioTrack): (Int?, Int?)
    private var (video, audio): (FragmentMuxer?, FragmentMuxer?)
    /// The time that is 0 in the run's fragments; `nil` before its first keyframe.
    private var zero: Int64?
    /// How far the timeline has moved the last frame.
    private var sourceShift: Int64 = 0
    /// Audio that has come before the first keyframe, and may be played after it.
    private var earlyAudio: ArraySlice<(sample: Sample, time: Int64)> = []
    /// The chunks before the header; `nil` once that is given.
    private var waiting: [MediaChunk]?
    private var captions = CaptionBox()

    /// A muxer into `output`. After any `transcoding`, audio that no browser takes is left out.
    init(transcoding: ChunkRemuxer.Transcoding, output: @escaping (ChunkRemuxer.Output) -> Void) {
        (self.transcoding, self.output) = (transcoding, output)
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        switch event {
        case .format(let format): begin(format)
        case .frame(let sample): try write(sample)
        case .notice: break
        }
        return true
    }

    override func take(captions tracks: [CaptionTrack]) { captions.tracks = tracks }

    private func begin(_ format: MediaFormat) {
        let isSame = source == header.source && format.tracks.elementsEqual(tracks) { $0.isCoded(like: $1) }
        let continuesRun = canContinue(with: format.tracks)
        tracks = format.tracks
        if !isSame, !continuesRun { timeline = Timeline() }
        timeline.begin(format)
        if isSame { return }
        let carried = tracks.indices.filter {
            tracks[$0].isVideo || transcoding == .off || CodecLabel(tracks[$0]).codec != nil
        }
        earlyAudio = []
        header = ChunkHeader()
        header.transcoding = transcoding
        (header.source, header.tracks) = (source, carried.map { CodecLabel(tracks[$0]) })
        header.continuesRun = continuesRun
        video = nil
        waiting = []
        if !continuesRun {
            audio = nil
            zero = nil
        }
        (videoTrack, audioTrack) = (
            carried.first { tracks[$0].isVideo }, carried.first { tracks[$0].isAudio }
        )
        guard carried.isEmpty || header.tracks.contains(where: { $0.codec == nil }) else { return }
        // The header alone tells viewers what to ask for.
        (videoTrack, audioTrack) = (nil, nil)
        output(.header(header))
    }

    /// True when the run has begun with video, and `next` has the same audio and a video that browsers may take.
    private func canContinue(with next: [MediaTrack]) -> Bool {
        guard video != nil, waiting == nil, let nextVideo = next.first(where: \.isVideo) else { return false }
        return CodecLabel(nextVideo).codec != nil
            && next.filter(\.isAudio).elementsEqual(tracks.filter(\.isAudio)) { $0.isCoded(like: $1) }
    }

    private func write(_ sample: Sample) throws(StageError) {
        let (number, isKeyframe) = (sample.track, sample.isKeyframe)
        let placement = timeline.place(sample)
        let time = placement.decode
        sourceShift = placement.shift
        if zero == nil, number == videoTrack ?? audioTrack, isKeyframe || videoTrack == nil {
            let zero = time - ChunkMuxer.leadMicroseconds
            audio = audioTrack.map { FragmentMuxer(tracks[$0], zero: zero) }
            self.zero = zero
        }
        guard let zero else {
            if number == audioTrack {
                earlyAudio = earlyAudio.suffix(ChunkMuxer.earlyAudioLimit) + [(sample, time)]
            }
            return
        }
        if video == nil, number == videoTrack, isKeyframe {
            video = FragmentMuxer(tracks[number], zero: zero)
        }
        while let audioTrack, let early = earlyAudio.popFirst() {
            if early.time >= time { try audio?.write(early.sample, in: tracks[audioTrack].timeBase) }
        }
        if number == videoTrack, let video {
            var chunk = MediaChunk(isKeyframe: isKeyframe, microseconds: time - zero)
            chunk.arrival = sample.arrival
            chunk.isRecoveryPoint =
                isKeyframe && tracks[number].codec == AV_CODEC_ID_H264 && !hasIDR(sample.bytes)
            try video.write(sample, in: tracks[number].timeBase)
            chunk.video = try video.take()
            try give(chunk)
        } else if number == audioTrack, let audio {
            try audio.write(sample, in: tracks[number].timeBase)
            guard video != nil || videoTrack == nil else {
                // The audio waits for the run's first keyframe.
                if audio.pendingMicroseconds > ChunkMuxer.leadMicroseconds { _ = try audio.take() }
                return
            }
            guard audio.pendingMicroseconds >= ChunkMuxer.audioMicroseconds else { return }
            try give(MediaChunk(isKeyframe: video == nil, microseconds: time - zero))
        }
    }

    /// True when the first slice of an H.264 frame with start codes has the NAL unit type of an IDR picture.
    private func hasIDR(_ frame: UnsafeRawBufferPointer) -> Bool {
        var offset = 0
        while let unit = frame.bytes.nextUnit(from: offset) {
            if (1...5).contains(frame[unit] & 0x1F) { return frame[unit] & 0x1F == 5 }
            offset = unit
        }
        return false
    }

    /// Gives `chunk` with the audio so far.
    private func give(_ chunk: MediaChunk) throws(StageError) {
        var chunk = chunk
        chunk.sourceMicroseconds = chunk.microseconds + (zero ?? 0) - sourceShift
        chunk.audio = try audio?.take() ?? []
        captions.add(to: &chunk)
        guard waiting != nil else { return output(.chunk(chunk)) }
        waiting?.append(chunk)
        if video?.initialization.isEmpty == true || audio?.initialization.isEmpty == true {
            guard waiting?.count ?? 0 > ChunkMuxer.waitingLimit else { return }
            throw .failure("a track has no frame that fits into MP4")
        }
        (header.video, header.audio) = (video?.initialization ?? [], audio?.initialization ?? [])
        output(.header(header))
        for chunk in waiting.take() ?? [] { output(.chunk(chunk)) }
    }
}
