import CFFmpeg
package import FreshetCore

extension LiveOutput {
    /// An output of fragmented MP4. `write` takes its bytes, cut anywhere, and returns false when it wants no more.
    package static func mp4(
        of ring: FrameRing, arrivals: FragmentArrivals = FragmentArrivals(),
        write: @escaping (UnsafeRawBufferPointer) -> Bool,
        report: @escaping (String) -> Void
    ) throws(StageError) -> LiveOutput {
        let remuxer = MP4Remuxer(
            try FFmpeg.load(), into: ForwardedBytes(write), arrivals: arrivals, report: report)
        let transcoder = Transcoder(
            .audioIfNeeded, for: .fragmentedMP4, into: InterleavingWriter(into: remuxer))
        return LiveOutput(of: ring, into: KeyframeGate(into: transcoder, keepsStoppedVideo: true)) {
            !TranscodeOptions.audioIfNeeded.tracks(of: $0, for: .fragmentedMP4).isEmpty
        }
    }
}

/// Writes live frames as fragmented MP4, which browsers play. A fragment begins at each keyframe and at least every
/// quarter of a second. It ends where a track changes, begins or ends: what follows needs another header.
private final class MP4Remuxer: FrameWriter {
    private let ffmpeg: FFmpeg
    private let output: ForwardedBytes
    private let arrivals: FragmentArrivals
    private let report: (String) -> Void
    private var format: MediaFormat?
    private var muxer: MediaMuxer?

    init(
        _ ffmpeg: FFmpeg, into output: ForwardedBytes, arrivals: FragmentArrivals,
        report: @escaping (String) -> Void
    ) {
        self.ffmpeg = ffmpeg
        self.output = output
        self.arrivals = arrivals
        self.report = report
    }

    override func take(_ event: FrameEvent) throws(StageError) -> Bool {
        switch event {
        case .notice(let text): report(text)
        case .format(let next):
            defer { format = next }
            guard let muxer, let format, try !muxer.follow(next) || next.tracks.count != format.tracks.count
            else { break }
            report("\(next.changes(since: format)); its clients must connect again")
            return false
        case .frame(let sample):
            if muxer == nil, sample.track == 0, sample.isKeyframe, let format {
                muxer = try open(format, at: format.tracks[0].microseconds(sample.packet.pointee.dts))
            }
            if muxer != nil, let arrival = sample.arrival {
                let isVideo = format?.tracks[sample.track].isVideo == true
                arrivals.note(arrival, isVideoKeyframe: isVideo && sample.isKeyframe)
            }
            do throws(StageError) { try muxer?.write(sample) } catch {
                if !output.isUnwanted { throw error }
            }
            muxer?.flush()
        }
        return !output.isUnwanted
    }

    override func finish() throws(StageError) { if !output.isUnwanted { try muxer?.finish() } }

    private func open(_ format: MediaFormat, at microseconds: Int64) throws(StageError) -> MediaMuxer {
        var options = MediaMuxer.Options(container: .fragmentedMP4, zeroMicroseconds: microseconds)
        options.settings = [
            ("movflags", "+delay_moov+default_base_moof+frag_keyframe+skip_trailer"),
            ("frag_duration", "250000"),
        ]
        options.advice = MediaMuxer.Options.liveAdvice
        return try MediaMuxer(ffmpeg, format, into: output, options)
    }
}
