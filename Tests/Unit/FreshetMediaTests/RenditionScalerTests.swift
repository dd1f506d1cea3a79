import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

@Suite struct RenditionScalerTests {
    let clips: Clips
    private static let input = "-f lavfi -i testsrc2=s=160x120:r=25:d=3 -f lavfi -i sine=r=48000:d=3 -c:a mp2"

    init() throws { clips = try Clips() }

    /// Scales the file at `path`, with the `lag` that each part of it has. Gives the files of the renditions.
    private func scale(_ path: String, to list: String, lag: (Double) -> Nanoseconds = { _ in .zero }) throws
        -> (paths: [String], scaler: RenditionScaler)
    {
        let (scaler, bytes) = (
            RenditionScaler(try RenditionPlan.list(list), try FFmpeg.load()), try Clips.read(path)
        )
        for offset in stride(from: 0, to: bytes.count, by: 188) {
            let part = Double(offset) / Double(bytes.count)
            try scaler.note(arrival: .zero + .milliseconds(Int64(part * 3000)), lag: lag(part))
            try scaler.take(bytes.span.bytes.extracting(offset..<offset + 188))
        }
        try scaler.finish()
        return (
            try scaler.encoders.map { try clips.write("\($0.plan.rendition).ts", $0.muxer.output) }, scaler
        )
    }

    /// FFprobe's `entries` for each frame or packet of `stream`. It must have nothing to complain of.
    private func probe(_ path: String, _ stream: String, _ entries: String) throws -> [String] {
        let words = [
            "-v", "error", "-select_streams", stream, "-show_data_hash", "md5", "-of", "csv=p=0",
            "-show_entries",
        ]
        return try Clips.run("ffprobe", words + [entries, path]).split(separator: "\n").map {
            String($0.split(separator: ",").filter { !$0.contains(" ") }.joined(separator: ","))
        }.filter { !$0.isEmpty }
    }

    @Test(arguments: [
        "-c:v libx264 -preset ultrafast -bf 2 -g 12 -b:v 400k -output_ts_offset 95440",
        "-c:v mpeg2video -bf 2 -g 12 -b:v 800k -flags +ilme+ildct -muxrate 2M",
    ])
    func `a rendition has the source's times, keyframes, PIDs and audio`(codec: String) throws {
        let source = try clips.make("source.ts", "\(RenditionScalerTests.input) \(codec)")
        let (paths, scaler) = try scale(source, to: "60p:100k")
        let path = try #require(paths.first)
        func frames(_ path: String) throws -> [String] { try probe(path, "v", "frame=key_frame,pts") }
        let (scaled, audio) = (try frames(path), try probe(path, "a", "packet=data_hash"))
        let original = try frames(source)
        #expect(scaled.count >= 35 && scaled == Array(original.suffix(scaled.count)))
        #expect(try probe(path, "v", "stream=codec_name,width,height,id").first == "h264,80,60,0x100")
        let sourceAudio = try probe(source, "a", "packet=data_hash")
        #expect(audio.count >= 50 && audio == Array(sourceAudio.suffix(audio.count)))
        #expect(scaler.notices.contains { $0.contains("the source is not") } == codec.contains("mpeg2video"))
    }

    @Test func `a rendition above the source's size or rate is left out, with a notice`() throws {
        let source = try clips.make("source.ts", "\(RenditionScalerTests.input) \(Clips.h264) -b:v 300k")
        let (paths, scaler) = try scale(source, to: "240p:3M,120p:2M,60p:50k")
        #expect(paths.count == 1 && scaler.notices.count == 2)
        #expect(
            scaler.notices[0].contains("only 120 lines")
                && scaler.notices[1].contains("120p is left out while"))
    }

    @Test
    func `an encoder that falls behind leaves out video up to a keyframe, says so, and keeps the audio`()
        throws
    {
        let source = try clips.make("source.ts", "\(RenditionScalerTests.input) \(Clips.h264) -b:v 300k")
        let whole = try scale(source, to: "90p:100k").paths[0]
        let (paths, scaler) = try scale(source, to: "60p:50k") {
            (0.55..<0.65).contains($0) ? .seconds(2) : .zero
        }
        let missing = try probe(whole, "v", "frame=pts").count - probe(paths[0], "v", "frame=pts").count
        #expect(scaler.skippedCount > 0 && (scaler.skippedCount...scaler.skippedCount + 4).contains(missing))
        #expect(scaler.notices.count == 1 && scaler.notices[0].contains("too slow"))
        #expect(try probe(whole, "a", "packet=data_hash") == probe(paths[0], "a", "packet=data_hash"))
    }

    @Test func `one damaged timestamp moves no other frame`() throws {
        var video = SourceVideo()
        let times = try [0, 3600 + (1 << 30), 7200].enumerated().map { index, shown in
            var bytes: [UInt8] =
                [0x47, 0x41, 0, 0x10, 0, 0, 1, 0xE0, 0, 0, 0x80, 0xC0, 10] + repeatElement(0, count: 175)
            bytes.withUnsafeMutableBytes { buffer in
                var span = MutableRawSpan(_unsafeBytes: buffer)
                PESHeader.writeTime(Int64(shown), mark: 3, into: &span, at: 13)
                PESHeader.writeTime(Int64(index * 3600), mark: 1, into: &span, at: 18)
            }
            let (packet, header) = (
                TSPacket(parsing: bytes.span.bytes), PESHeader(parsing: bytes.span.bytes.extracting(4..<188))
            )
            return video.slot(of: try #require(packet), header: try #require(header), isKeyframe: false)?
                .presentationTime
        }
        #expect(times == [0, 3600, 7200])
    }

    @Test func `audio does not wait for a video that has stopped`() throws {
        let source = try Clips.read(
            clips.make("source.ts", "\(RenditionScalerTests.input) \(Clips.h264) -b:v 300k"))
        let scaler = RenditionScaler(try RenditionPlan.list("60p:50k"), try FFmpeg.load())
        for offset in stride(from: 0, to: source.count, by: 188) {
            try scaler.take(source.span.bytes.extracting(offset..<offset + 188))
        }
        let audio: [UInt8] = [0x47, 1, 1, 0x10] + repeatElement(7, count: 184)
        try scaler.note(arrival: .zero + .seconds(1), lag: .zero)
        try scaler.take(audio.span.bytes)
        #expect(Array(scaler.encoders[0].muxer.output.suffix(188)) == audio)
    }

    @Test func `a stream without video has none`() throws {
        let (paths, scaler) = try scale(try clips.make("radio.ts", Clips.audio), to: "60p:50k")
        #expect(paths.isEmpty && scaler.notices == ["there are no renditions: the stream has no video"])
    }
}
