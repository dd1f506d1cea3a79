import CFFmpeg

/// Compares the samples that an audio encoder has taken with their timestamps.
///
/// The resampler makes up only for a difference of 0.1 s. The joins of a loop would each add a little, so that the audio
/// drifts from the video by up to that.
struct SampleDrift {
    /// In seconds: what the resampler tolerates, and what a join may leave.
    private static let resamplerLimit = 0.1
    private static let joinLimit = 0.01

    private var source: MediaTrack?
    /// When the next frame begins by the count of samples, in seconds.
    private var counted = 0.0

    /// Takes `frame` of `source`, which begins at `microseconds`. True when it is the first of a new source, and the
    /// count of samples is too far from its time.
    mutating func isTooLarge(at microseconds: Int64, of source: MediaTrack, frame: AVFrame) -> Bool {
        let difference = abs(Double(microseconds) / 1e6 - counted)
        let isJoin = self.source !== source
        self.source = source
        if difference > SampleDrift.resamplerLimit { counted = Double(microseconds) / 1e6 }
        counted += SampleDrift.seconds(of: frame)
        return isJoin && difference > SampleDrift.joinLimit
    }

    /// The count restarts with `frame`, at `microseconds`.
    mutating func restart(at microseconds: Int64, frame: AVFrame) {
        counted = Double(microseconds) / 1e6 + SampleDrift.seconds(of: frame)
    }

    private static func seconds(of frame: AVFrame) -> Double {
        Double(frame.nb_samples) / Double(max(1, frame.sample_rate))
    }
}
