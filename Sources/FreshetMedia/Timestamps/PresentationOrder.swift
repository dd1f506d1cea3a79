import CFFmpeg

/// Gives presentation times to H.264 and HEVC with B-frames where the input has none: raw streams, AVI, and files
/// that were copied from those. The same goes for MPEG-4 Part 2 that was unpacked.
///
/// libavcodec's parser gives each picture's order count. As in a decoder, the first picture in that order is shown
/// whenever more are waiting than the stream may reorder, at the decoding time of the one that has just come.
final class PresentationOrder {
    private struct Picture {
        var frame: TrackFrame
        /// Number of the IDR period, and picture order count in it.
        var order: (Int, Int32)
        var isTimed = false
    }

    /// A damaged stream may never show a picture; no more than this many wait behind it.
    private static let waitingLimit = 64

    private let ffmpeg: FFmpeg
    private var track: MediaTrack?
    private var parser: UnsafeMutablePointer<AVCodecParserContext>?
    private var context: UnsafeMutablePointer<AVCodecContext>?
    private var headers: VideoHeaders?
    private var period = 0
    /// In decoding order.
    private var waiting: [Picture] = []

    init(_ ffmpeg: FFmpeg) { self.ffmpeg = ffmpeg }

    deinit { closeParser() }

    /// True for a track that reorders pictures, and whose order can be read.
    static func applies(to track: MediaTrack) -> Bool {
        (track.codec == AV_CODEC_ID_H264 || track.codec == AV_CODEC_ID_HEVC)
            && track.parameters.pointee.video_delay > 0
    }

    /// True when the times of `frames`, the first ones of a track, rise although the pictures are reordered.
    static func isMissing(in frames: [TrackFrame], _ ffmpeg: FFmpeg) -> Bool {
        let times = frames.map(\.sample.packet.pointee.pts)
        guard zip(times, times.dropFirst()).allSatisfy({ $0 <= $1 }) else { return false }
        let reader = PresentationOrder(ffmpeg)
        let orders = frames.map(reader.order)
        return zip(orders, orders.dropFirst()).contains { $0 > $1 }
    }

    /// Takes the next frame in decoding order, and appends those that have their time to `ready`.
    func take(_ frame: TrackFrame, ready: inout [TrackFrame]) {
        if frame.track !== track { finish(ready: &ready) }
        waiting.append(Picture(frame: frame, order: order(of: frame)))
        let isField = [AV_PICTURE_STRUCTURE_TOP_FIELD, AV_PICTURE_STRUCTURE_BOTTOM_FIELD]
            .contains(parser?.pointee.picture_structure)
        let depth = Int(frame.track.parameters.pointee.video_delay) * (isField ? 2 : 1)
        let time = frame.sample.packet.pointee.dts
        if waiting.count(where: { !$0.isTimed }) > depth { showNext(at: time) }
        if waiting.count > PresentationOrder.waitingLimit, !waiting[0].isTimed { show(0, at: time) }
        while waiting.first?.isTimed == true { ready.append(waiting.removeFirst().frame) }
    }

    /// The track has ended: its last pictures follow at the frame rate.
    func finish(ready: inout [TrackFrame]) {
        guard let last = waiting.last?.frame.sample.packet.pointee else { return }
        var time = last.dts
        while waiting.contains(where: { !$0.isTimed }) {
            time += max(1, last.duration)
            showNext(at: time)
        }
        ready += waiting.map(\.frame)
        waiting.removeAll()
    }

    private func showNext(at time: Int64) {
        let next = waiting.indices.filter { !waiting[$0].isTimed }.min {
            waiting[$0].order < waiting[$1].order
        }
        if let next { show(next, at: time) }
    }

    private func show(_ index: Int, at time: Int64) {
        waiting[index].frame.sample.packet.pointee.pts = time
        waiting[index].isTimed = true
    }

    private func order(of frame: TrackFrame) -> (Int, Int32) {
        if frame.track !== track { openParser(for: frame.track) }
        if frame.track.codec == AV_CODEC_ID_MPEG4 {
            // B-frames are shown as they come, and before the picture that they follow.
            if PackedPictures.isBidirectional(frame.sample) { return (period, 0) }
            period += 1
            return (period, 1)
        }
        if headers?.read(frame.sample.bytes).restartsOrder == true { period += 1 }
        guard let parser, context != nil else { return (period, 0) }
        var (data, size): (UnsafeMutablePointer<UInt8>?, Int32) = (nil, 0)
        let packet = frame.sample.packet.pointee
        _ = ffmpeg.calls.av_parser_parse2(
            parser, context, &data, &size, packet.data, packet.size, unknownTimestamp, unknownTimestamp, -1)
        return (period, parser.pointee.output_picture_number)
    }

    private func openParser(for track: MediaTrack) {
        closeParser()
        self.track = track
        headers = VideoHeaders(track.codec, extradata: track.extradata)
        parser = ffmpeg.calls.av_parser_init(Int32(track.codec.rawValue))
        parser?.pointee.flags |= PARSER_FLAG_COMPLETE_FRAMES
        context = ffmpeg.calls.avcodec_alloc_context3(nil)
        if context != nil { _ = ffmpeg.calls.avcodec_parameters_to_context(context, track.parameters) }
    }

    private func closeParser() {
        ffmpeg.calls.av_parser_close(parser)
        ffmpeg.calls.avcodec_free_context(&context)
    }
}
