import CFFmpeg
import FreshetCore

/// Draws a track of DVB subtitles into the pictures that an encoder is given. Times are in microseconds.
final class SubtitleOverlay {
    /// A bitmap at the video's scale, in YUV with alpha.
    private struct Layer {
        let x: Int
        let y: Int
        let frame: DecodedFrame
    }

    /// Containers round times to milliseconds.
    private static let tolerance: Int64 = 500
    private static let waitingLimit = 256

    private let decoder: SubtitleDecoder
    /// The subtitle that is shown, and those behind it.
    private var subtitles: ArraySlice<SubtitleDecoder.Subtitle> = []
    /// The first of them as it was last drawn, and the sizes that it was drawn for.
    private var drawn: (layers: [Layer], sizes: [Int32])?

    init(_ track: MediaTrack) throws(StageError) { decoder = try SubtitleDecoder(track) }

    var track: MediaTrack { decoder.track }

    /// Takes the track's next frame, which must come before the pictures that it is for.
    func take(_ sample: Sample) {
        guard subtitles.count < SubtitleOverlay.waitingLimit,
            let subtitle = decoder.decode(sample, video: VideoShape(width: 720, height: 576))
        else { return }
        subtitles.append(subtitle)
    }

    /// A copy of `frame`, which is in 4:2:0, with the subtitle of `time`; `nil` if there is none. The video fills `area`
    /// in the frame's middle.
    func draw(on frame: UnsafeMutablePointer<AVFrame>, at time: Int64, area: (width: Int32, height: Int32))
        throws(StageError) -> DecodedFrame?
    {
        let time = time + SubtitleOverlay.tolerance
        while let next = subtitles.dropFirst().first, next.start <= time {
            subtitles.removeFirst()
            drawn = nil
        }
        guard let shown = subtitles.first, shown.start <= time, time < shown.end ?? .max,
            !shown.picture.bitmaps.isEmpty
        else { return nil }
        let sizes = [frame.pointee.width, frame.pointee.height, area.width, area.height]
        if drawn?.sizes != sizes {
            drawn = (try layers(of: shown.picture, for: frame.pointee, area: area), sizes)
        }
        // The decoder and the repetition of frames may still need the picture as it is.
        let copy = try DecodedFrame(track.ffmpeg)
        guard track.ffmpeg.calls.av_frame_ref(copy.pointer, frame) >= 0,
            track.ffmpeg.calls.av_frame_make_writable(copy.pointer) >= 0
        else { throw .failure("out of memory for a frame") }
        for layer in drawn?.layers ?? [] { SubtitleOverlay.blend(layer, into: copy.pointer.pointee) }
        return copy
    }

    private func layers(of picture: SubtitlePicture, for video: AVFrame, area: (width: Int32, height: Int32))
        throws(StageError) -> [Layer]
    {
        let ffmpeg = track.ffmpeg
        // Positions are even, so that they are whole in the planes of colour.
        func column(_ x: Int) -> Int {
            (Int(video.width - area.width) / 2 + x * Int(area.width) / picture.width) & ~1
        }
        func row(_ y: Int) -> Int {
            (Int(video.height - area.height) / 2 + y * Int(area.height) / picture.height) & ~1
        }
        let isHD =
            video.colorspace == AVCOL_SPC_BT709
            || video.colorspace == AVCOL_SPC_UNSPECIFIED && video.height > 576
        var layers: [Layer] = []
        for bitmap in picture.bitmaps {
            let width = min(
                bitmap.width * Int(area.width) / picture.width, Int(video.width) - column(bitmap.x))
            let height = min(
                bitmap.height * Int(area.height) / picture.height, Int(video.height) - row(bitmap.y))
            guard width > 0, height > 0 else { continue }
            let source = try DecodedFrame(
                ffmpeg, width: Int32(bitmap.width), height: Int32(bitmap.height), format: AV_PIX_FMT_PAL8)
            let planes = source.pointer.pointee
            for row in 0..<bitmap.height {
                bitmap.pixels[(row * bitmap.width)...].withUnsafeBufferPointer { pixels in
                    let start = planes.data.0?.advanced(by: row * Int(planes.linesize.0))
                    _ = UnsafeMutableBufferPointer(start: start, count: bitmap.width).update(from: pixels)
                }
            }
            UnsafeMutableRawPointer(planes.data.1)?.copyMemory(
                from: bitmap.palette, byteCount: 4 * bitmap.palette.count)
            let graph = try FilterGraph(
                ffmpeg,
                [
                    "buffer=video_size=\(bitmap.width)x\(bitmap.height):pix_fmt=pal8:time_base=1/1",
                    "format=rgba",
                    "scale=\(width):\(height):out_range=tv:out_color_matrix=\(isHD ? "bt709" : "bt601")",
                    "format=yuva420p", "buffersink",
                ])
            try graph.filter(source.pointer) { scaled, _ throws(StageError) in
                let frame = try DecodedFrame(ffmpeg)
                guard ffmpeg.calls.av_frame_ref(frame.pointer, scaled) >= 0 else { return }
                layers.append(Layer(x: column(bitmap.x), y: row(bitmap.y), frame: frame))
            }
        }
        return layers
    }

    private static func blend(_ layer: Layer, into video: AVFrame) {
        let own = layer.frame.pointer.pointee
        let planes = [
            (own.data.0, own.linesize.0, video.data.0, video.linesize.0, 0),
            (own.data.1, own.linesize.1, video.data.1, video.linesize.1, 1),
            (own.data.2, own.linesize.2, video.data.2, video.linesize.2, 1),
        ]
        for case (let source?, let sourceStride, let target?, let targetStride, let shift) in planes {
            for row in 0..<Int(own.height) >> shift {
                guard let alphas = own.data.3?.advanced(by: (row << shift) * Int(own.linesize.3)) else {
                    return
                }
                let from = source + row * Int(sourceStride)
                let to = target + (layer.y >> shift + row) * Int(targetStride) + layer.x >> shift
                for column in 0..<Int(own.width) >> shift where alphas[column << shift] > 0 {
                    let alpha = Int(alphas[column << shift])
                    to[column] = UInt8((Int(from[column]) * alpha + Int(to[column]) * (255 - alpha)) / 255)
                }
            }
        }
    }
}
