import CFFmpeg
import FreshetCore
import FreshetWire

/// Writes the segments of one variant as parts of one transport stream.
final class SegmentMuxer {
    /// Keeps whole packets, except those of the SDT: a segment begins with the PAT and the PMT (RFC 8216 §3.2).
    private final class Collector: MuxedBytes {
        private static let serviceTablePID: UInt16 = 0x11
        var bytes: [UInt8] = []

        override func write(_ packets: UnsafeRawBufferPointer) -> Int32 {
            for offset in stride(from: 0, to: packets.count, by: TSPacket.byteCount)
            where TSPacket(parsing: packets.bytes, at: offset)?.pid != Collector.serviceTablePID {
                let packet = packets[offset..<offset + TSPacket.byteCount]
                bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: packet))
            }
            return 0
        }
    }

    private let ffmpeg: FFmpeg
    private let collector = Collector()
    private var muxer: MediaMuxer?
    private var tracks: [MediaTrack] = []
    /// The PAT and the PMT of the last segment.
    private var tables: [UInt8] = []
    private var captions = CaptionChannels()
    private var captionChannels: Set<Int> = []

    init(_ ffmpeg: FFmpeg) { self.ffmpeg = ffmpeg }

    /// The cuts from here on have the tracks of `format`.
    private func begin(_ format: MediaFormat) throws(StageError) {
        tracks = format.tracks
        if let muxer {
            _ = try muxer.follow(format)
            muxer.notices = []
            return
        }
        var options = MediaMuxer.Options(container: .hls)
        options.advice = MediaMuxer.Options.liveAdvice
        options.transport.hasFixedPIDs = true
        // Audio frames share a PES packet for half of this time, which saves padding.
        options.transport.delayMicroseconds = 200_000
        muxer = try MediaMuxer(ffmpeg, format, into: collector, options)
    }

    /// The segment of `cut`; `nil` while no frame could be written. One in a pause of silent video has only the tables.
    func segment(of cut: SegmentCut) throws(StageError) -> HLSSegment? {
        if !cut.format.tracks.elementsEqual(tracks, by: ===) { try begin(cut.format) }
        // With space for the headers and the padding, the array need not grow.
        let sizes = cut.frames.map { $0.bytes.count * 188 / 184 + 2 * TSPacket.byteCount }
        collector.bytes.reserveCapacity(sizes.reduce(0, +))
        let frames = cut.frames.map { TrackFrame(sample: $0, stream: $0.track, track: tracks[$0.track]) }
        for frame in interleaved(frames) {
            noteCaptions(in: frame)
            let copy = try frame.sample.copy(ffmpeg)
            ffmpeg.move(copy.packet, in: frame.track.timeBase, by: cut.shift, .microseconds)
            try muxer?.write(copy)
        }
        try muxer?.endSegment()
        if collector.bytes.isEmpty { muxer?.repeatTables(tables) }
        defer { collector.bytes = [] }
        if collector.bytes.isEmpty { return nil }
        tables = Array(collector.bytes.prefix(2 * TSPacket.byteCount))
        var segment = HLSSegment(
            bytes: collector.bytes, milliseconds: (cut.times.count + 500) / 1000,
            startsWithKeyframe: cut.startsWithKeyframe, isDiscontinuous: cut.isDiscontinuous)
        segment.cutIndex = cut.index
        segment.videoByteCount = frames.filter(\.track.isVideo).reduce(0) { $0 + $1.sample.bytes.count }
        let video = tracks.first(where: \.isVideo)?.parameters.pointee
        // Apple's authoring specification names MP3 so.
        let codecs = tracks.compactMap { $0.codec == AV_CODEC_ID_MP3 ? "mp4a.40.34" : CodecLabel($0).codec }
        segment.format = HLSSegment.Format(
            width: Int(video?.width ?? 0), height: Int(video?.height ?? 0),
            codecs: codecs.count == tracks.count ? codecs.joined(separator: ",") : nil,
            captionChannels: captionChannels)
        return segment
    }

    /// A player reads the master playlist once, perhaps while nobody speaks. So padding counts for CC1.
    private func noteCaptions(in frame: TrackFrame) {
        for pair in EmbeddedCaptions.pairs(in: frame.sample.bytes, codec: frame.track.codec) {
            if let channel = captions.sort(pair)?.channel ?? (pair.field == 0 ? 0 : nil) {
                captionChannels.insert(channel + 1)
            }
        }
    }

    private func interleaved(_ frames: [TrackFrame]) -> [TrackFrame] {
        var interleaver = Interleaver<TrackFrame>()
        for frame in frames {
            interleaver.append(frame, track: frame.stream, time: frame.time, byteCount: 0, isPlayed: true)
        }
        return frames.compactMap { _ in interleaver.popEarliest() }
    }
}
