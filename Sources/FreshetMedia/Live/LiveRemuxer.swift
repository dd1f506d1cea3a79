import CFFmpeg
package import FreshetCore

/// The two ends of a ``LiveRemuxer``; a subclass says where bytes come from and go to.
open class LiveRemuxerEnds {
    /// Ends that give and take nothing.
    public init() {}

    /// Puts the next packets of a transport stream, whole ones, in `buffer`, waiting for them; how many bytes, 0 at the
    /// end.
    open func read(into buffer: UnsafeMutableRawBufferPointer) -> Int { 0 }

    /// Takes bytes of the new container, cut anywhere; false when no more are wanted.
    open func write(_ bytes: UnsafeRawBufferPointer) -> Bool { false }
}

/// Turns a live transport stream into fragmented MP4, which browsers play, without re-encoding. A fragment begins at
/// each keyframe and at least every quarter of a second.
///
/// Runs on the caller's thread, which FFmpeg holds until the end.
public enum LiveRemuxer {
    /// What to do about a track that a live output cannot carry.
    static let advice = "re-encode the stream with --transcode all"

    private static var options: MediaMuxer.Options {
        var options = MediaMuxer.Options(container: .fragmentedMP4)
        options.settings = [
            ("movflags", "+delay_moov+default_base_moof+frag_keyframe+skip_trailer"),
            ("frag_duration", "250000"),
        ]
        options.advice = advice
        return options
    }

    /// Runs until `ends` have no more to give or want no more, or until the video or an audio track is gone or has
    /// changed: what follows needs another run. Throws what FFmpeg cannot read or the format cannot carry.
    package static func run(_ ends: LiveRemuxerEnds) throws(StageError) {
        let ffmpeg = try FFmpeg.load()
        var reading = Demuxer.Options(url: "the stream")
        // Nothing but its own end interrupts it.
        reading.isLocal = true
        reading.analyzeMicroseconds = 2_000_000
        let input = EndsInput(ends)
        let demuxer = try TransportStreamDemuxer(ffmpeg, reading, bytes: input)
        input.program.neededPIDs = demuxer.format.playedIdentifiers
        var writing = options
        writing.zeroMicroseconds = demuxer.format.medium.startMicroseconds
        let output = EndsOutput(ends)
        let muxer = try MediaMuxer(ffmpeg, demuxer.format, into: output, writing)
        var timeline = Timeline()
        while !output.isUnwanted, let event = try demuxer.next() {
            if case .format(let format) = event {
                timeline.begin(format)
                // A browser waits for ever for a track that has stopped.
                if try !muxer.follow(format) || format.entries.contains(where: \.isStopped) { break }
            }
            guard case .frame(let sample) = event else { continue }
            timeline.place(sample)
            do throws(StageError) { try muxer.write(sample) } catch {
                if output.isUnwanted { return }
                throw error
            }
            muxer.flush()
        }
        if !output.isUnwanted { try muxer.finish() }
    }

    private final class EndsInput: MediaBytes {
        private let ends: LiveRemuxerEnds
        var program = ProgramWatch()
        private var isOver = false
        init(_ ends: LiveRemuxerEnds) { self.ends = ends }

        override func read(into buffer: UnsafeMutableRawBufferPointer) throws(StageError) -> Int {
            if isOver { return 0 }
            let count = ends.read(into: buffer)
            let packets = UnsafeRawBufferPointer(rebasing: buffer[..<count])
            guard let end = program.firstLoss(in: packets.bytes) else { return count }
            isOver = true
            return end
        }
    }

    /// Passes a muxer's bytes to the ends.
    final class EndsOutput: MuxedBytes {
        private let ends: LiveRemuxerEnds
        private(set) var isUnwanted = false
        init(_ ends: LiveRemuxerEnds) { self.ends = ends }

        override func write(_ bytes: UnsafeRawBufferPointer) -> Int32 {
            if !ends.write(bytes) { isUnwanted = true }
            return isUnwanted ? Int32(CFFMPEG_EXIT) : 0
        }
    }
}
