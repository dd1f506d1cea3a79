package import FreshetCore

/// Turns a live transport stream into CMAF chunks for browsers, each frame as soon as its last packet has come.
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
    }

    /// Runs on the caller's thread until `ends` have no more to give. Throws what FFmpeg cannot read or encode.
    package static func run(
        _ ends: LiveRemuxerEnds, transcoding: Transcoding, output: @escaping (Output) -> Void
    ) throws(StageError) {
        var reading = Demuxer.Options(url: "the stream")
        // Nothing but its own end interrupts it.
        (reading.isLocal, reading.isImmediate) = (true, true)
        let demuxer = try TransportStreamDemuxer(FFmpeg.load(), reading, bytes: ImmediateBytes(ends))
        let muxer = ChunkMuxer(transcoding: transcoding, output: output)
        var options = try TranscodeOptions(.all)
        options.keepsVideo = transcoding == .audio
        let writer = transcoding == .off ? muxer : Transcoder(options, for: .fragmentedMP4, into: muxer)
        try TrackChoice(into: writer) { muxer.source = $0.map(CodecLabel.init) }.takeAll(of: demuxer)
    }
}
