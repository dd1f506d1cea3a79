import CFFmpeg
import FreshetCore

/// A chain of libavfilter's filters with one input and one output.
final class FilterGraph {
    private let ffmpeg: FFmpeg
    private let calls: UnsafePointer<cffmpeg_filter_functions>
    private var graph: UnsafeMutablePointer<AVFilterGraph>?
    private var source: UnsafeMutablePointer<AVFilterContext>?
    private var sink: UnsafeMutablePointer<AVFilterContext>?
    private let frame: DecodedFrame

    /// The chain of `filters`, from a buffer source to a buffer sink. Loads libavfilter at the first call.
    init(_ ffmpeg: FFmpeg, _ filters: [String]) throws(StageError) {
        self.ffmpeg = ffmpeg
        frame = try DecodedFrame(ffmpeg)
        let calls = try FilterGraph.load()
        self.calls = calls
        graph = calls.pointee.avfilter_graph_alloc()
        guard let graph else { throw .failure("out of memory for a filter") }
        graph.pointee.nb_threads = 1
        var (inputs, outputs): (UnsafeMutablePointer<AVFilterInOut>?, UnsafeMutablePointer<AVFilterInOut>?)
        ffmpeg.forgetLog()
        var code = calls.pointee.avfilter_graph_parse2(
            graph, filters.joined(separator: ","), &inputs, &outputs)
        calls.pointee.avfilter_inout_free(&inputs)
        calls.pointee.avfilter_inout_free(&outputs)
        if code >= 0 {
            source = graph.pointee.filters[0]
            sink = graph.pointee.filters[Int(graph.pointee.nb_filters) - 1]
            code = calls.pointee.avfilter_graph_config(graph, nil)
        }
        if code < 0 { throw failure(code) }
    }

    /// libavfilter's functions. The first call loads it, which takes a moment.
    @discardableResult
    static func load() throws(StageError) -> UnsafePointer<cffmpeg_filter_functions> {
        var message = [CChar](repeating: 0, count: 512)
        guard let calls = cffmpeg_load_filters(&message, message.count) else {
            throw .failure(String(terminated: message))
        }
        return calls
    }

    deinit { calls.pointee.avfilter_graph_free(&graph) }

    /// Takes the contents of `input`, or ends the chain when it is `nil`, and calls `body` with each frame that is ready
    /// and the unit of its time.
    func filter(
        _ input: UnsafeMutablePointer<AVFrame>?,
        _ body: (UnsafeMutablePointer<AVFrame>, AVRational) throws(StageError) -> Void
    ) throws(StageError) {
        var code = calls.pointee.av_buffersrc_add_frame(source, input)
        while code >= 0 {
            code = calls.pointee.av_buffersink_get_frame(sink, frame.pointer)
            if code < 0 { break }
            defer { ffmpeg.calls.av_frame_unref(frame.pointer) }
            try body(frame.pointer, calls.pointee.av_buffersink_get_time_base(sink))
        }
        if code != Int32(CFFMPEG_AGAIN), code != Int32(CFFMPEG_EOF) { throw failure(code) }
    }

    private func failure(_ code: Int32) -> StageError {
        .failure("cannot convert frames for the encoder: \(ffmpeg.explain(code))")
    }
}
