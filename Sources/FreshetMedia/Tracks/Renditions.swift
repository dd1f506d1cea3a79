import CFFmpeg

/// A program of an input: a service of a transport stream, or a variant of an HLS master playlist.
struct InputProgram {
    var id: Int
    var streams: [Int]
    var metadata: NamedValues
    var clockPID: UInt16

    /// The programs of `context`.
    static func all(of context: UnsafeMutablePointer<AVFormatContext>, _ ffmpeg: FFmpeg) -> [InputProgram] {
        (0..<Int(context.pointee.nb_programs)).compactMap { context.pointee.programs[$0]?.pointee }.map {
            let streams = UnsafeBufferPointer(start: $0.stream_index, count: Int($0.nb_stream_indexes))
            return InputProgram(
                id: Int($0.id), streams: streams.map { Int($0) }, metadata: ffmpeg.entries($0.metadata),
                clockPID: UInt16(truncatingIfNeeded: $0.pcr_pid))
        }
    }
}

/// Picks one rendition of an adaptive stream, which offers the same programme at several bit rates.
enum Renditions {
    /// The streams among `selected` that make the best rendition, and what to tell; `nil` when there is no choice.
    static func best(
        among selected: [Int], of context: UnsafeMutablePointer<AVFormatContext>, _ ffmpeg: FFmpeg
    ) -> (streams: [Int], notice: String)? {
        func kind(_ index: Int) -> AVMediaType? {
            context.pointee.streams[index]?.pointee.codecpar.pointee.codec_type
        }
        func metadata(_ index: Int) -> NamedValues {
            ffmpeg.entries(context.pointee.streams[index]?.pointee.metadata)
        }
        func rate(_ metadata: NamedValues) -> Int? { metadata.value("variant_bitrate").flatMap { Int($0) } }

        // HLS: each variant is a program. One with video is better than any without.
        let variants = InputProgram.all(of: context, ffmpeg).filter {
            rate($0.metadata) != nil && $0.streams.contains(where: selected.contains)
        }
        func rank(_ variant: InputProgram) -> (Int, Int) {
            (variant.streams.contains { kind($0) == AVMEDIA_TYPE_VIDEO } ? 1 : 0, rate(variant.metadata) ?? 0)
        }
        if variants.count > 1, let best = variants.max(by: { rank($0) < rank($1) }) {
            let choices = variants.map { "p:\($0.id) (\(rank($0).1 / 1000) kbit/s)" }.joined(separator: ", ")
            return (
                selected.filter(best.streams.contains),
                "has \(variants.count) renditions; taking p:\(best.id); --streams chooses among \(choices)"
            )
        }
        // DASH: each representation is a stream with a bit rate of its own.
        let kept = selected.filter { index in
            guard let own = rate(metadata(index)) else { return true }
            return !selected.contains {
                kind($0) == kind(index) && metadata($0).value("language") == metadata(index).value("language")
                    && rate(metadata($0)) ?? 0 > own
            }
        }
        guard kept.count < selected.count else { return nil }
        return (kept, "has several renditions; taking the best; --streams chooses another, such as v:0,a:0")
    }
}
