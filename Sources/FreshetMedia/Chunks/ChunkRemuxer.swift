package import FreshetCore

/// Turns the frames of a live stream into CMAF chunks for browsers, each frame as soon as its last packet has come.
package enum ChunkRemuxer {
    /// Which tracks are transcoded, to H.264 and AAC.
    package enum Transcoding: String, CaseIterable, Sendable {
        case off, audio, all
    }

    /// What comes of the stream.
    package enum Output: Sendable {
        /// A new run begins.
        case header(ChunkHeader)
        case chunk(MediaChunk)
        /// Something to tell the operator.
        case notice(String)
    }

    /// The output that makes chunks of the frames in `ring`, and passes them to `output`.
    package static func makeOutput(
        of ring: FrameRing, transcoding: Transcoding, output: @escaping (Output) -> Void
    ) throws(StageError) -> LiveOutput {
        LiveOutput(guessingFrom: ring, make: try writers(transcoding: transcoding, output: output))
    }

    /// Gives new writers that make chunks of their frames, and pass them to `output`.
    static func writers(transcoding: Transcoding, output: @escaping (Output) -> Void) throws(StageError)
        -> () -> FrameWriter
    {
        var options = try TranscodeOptions(.all)
        options.keepsVideo = transcoding == .audio
        return {
            let muxer = ChunkMuxer(transcoding: transcoding, output: output)
            let writer = transcoding == .off ? muxer : Transcoder(options, for: .fragmentedMP4, into: muxer)
            let source = ClosureWriter(finish: writer.finish, captions: writer.take(captions:)) {
                event throws(StageError) in
                if case .notice(let text) = event { return output(.notice(text)) }
                if case .format(let format) = event { muxer.source = format.tracks.map(CodecLabel.init) }
                if case .frame(let sample) = event, sample.mayBeCutShort {
                    // A browser would show an error in place of the last picture.
                    return output(
                        .notice("the stream's last frame may be cut short or damaged, and is left out"))
                }
                _ = try writer.take(event)
            }
            // A browser plays no audio while it waits for video.
            return KeyframeGate(into: source, keepsStoppedVideo: false)
        }
    }
}
