import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct VariantSegmenterTests {
    private func segment(_ stream: [UInt8]) throws -> (source: [HLSSegment], scaled: [HLSSegment]) {
        let scaler = RenditionScaler(try RenditionPlan.list("60p:50k"), try FFmpeg.load())
        for packet in TransportEdits.packets(stream) { try scaler.take(packet.span.bytes) }
        try scaler.finish()

        var scaled: [HLSSegment] = []
        let variant = VariantSegmenter { scaled.append($0) }
        let rendition = try LiveBench()
        rendition.outputs = [variant.makeOutput(of: rendition.ring)]
        try rendition.play(scaler.encoders[0].muxer.output)
        try rendition.finish()
        var segments: [HLSSegment] = []
        let source = try LiveBench()
        source.outputs = [
            try .hls(
                of: source.ring, variants: { [variant] }, deliver: { segments.append($0) }, report: { _ in })
        ]
        try source.play(stream)
        try source.finish()
        variant.endVideo()
        return (segments, scaled)
    }

    @Test(arguments: [
        "", "-g 75", "-x264-params bframes=2:b-adapt=0:open-gop=1 -g 50", "-output_ts_offset 95441.5",
    ])
    func `a rendition that begins later has the source's cuts, times and audio`(options: String) throws {
        let clips = try Clips()
        let stream = try Clips.read(
            clips.show("a.ts", seconds: 10, "-b:v 300k -metadata:s:a language=deu \(options)"))
        let (segments, scaled) = try segment(stream)
        try #require(scaled.count >= 3)
        let common = segments.suffix(scaled.count)
        #expect(
            scaled.map(\.cutIndex) == common.map(\.cutIndex)
                && scaled.map(\.milliseconds) == common.map(\.milliseconds))
        #expect(scaled.map(\.startsWithKeyframe) == common.map(\.startsWithKeyframe))
        let own = try clips.write("scaled.ts", scaled.flatMap(\.bytes))
        let original = try clips.write("source.ts", common.flatMap(\.bytes))
        #expect(
            try Probe.lines(own, "frame=pts", streams: "v")
                == Probe.lines(original, "frame=pts", streams: "v"))
        #expect(try Contents(own).audio == Contents(original).audio)
        #expect(try Probe.lines(own, "stream=codec_name", streams: "m:language:deu") == ["aac"])
    }

    @Test func `the B-frames of an open GOP stay where late audio begins`() throws {
        let clips = try Clips()
        let clip = try clips.show("a.ts", seconds: 14, "-b:v 300k -c:v mpeg2video -bf 2 -g 12")
        let packets = try TransportEdits.packets(Clips.read(clip))
        let stream = packets.enumerated().filter { $0 > packets.count / 2 || TransportEdits.pid($1) != 0x101 }
        let (_, scaled) = try segment(stream.flatMap(\.element))
        try #require(scaled.dropFirst().contains { $0.isDiscontinuous })
        let steps = try Probe.steps("v", clips.write("scaled.ts", scaled.flatMap(\.bytes)))
        #expect(steps.count > 200 && steps.allSatisfy { abs($0 - 0.04) < 0.001 })
    }

    @Test func `pictures that miss their cut are written in the next one`() throws {
        let clips = try Clips()
        let stream = try Clips.read(clips.show("a.ts", seconds: 16, "-b:v 300k -g 500 -force_key_frames 2"))
        let scaler = RenditionScaler(try RenditionPlan.list("60p:50k"), try FFmpeg.load())
        for packet in TransportEdits.packets(stream) { try scaler.take(packet.span.bytes) }
        try scaler.finish()
        let video = scaler.encoders[0].muxer.output

        var scaled: [UInt8] = []
        let variant = VariantSegmenter(timeout: .zero) { scaled += $0.bytes }
        let rendition = try LiveBench()
        rendition.outputs = [variant.makeOutput(of: rendition.ring)]
        let source = try LiveBench()
        source.outputs = [
            try .hls(of: source.ring, variants: { [variant] }, deliver: { _ in }, report: { _ in })
        ]
        let videoSplit = video.count / 188 / 4 * 188
        let sourceSplit = stream.count / 188 * 3 / 4 * 188
        try rendition.play(Array(video[..<videoSplit]))
        try source.play(Array(stream[..<sourceSplit]))
        try rendition.play(Array(video[videoSplit...]))
        try rendition.finish()
        try source.play(Array(stream[sourceSplit...]))
        try source.finish()

        let written = try Probe.lines(clips.write("scaled.ts", scaled), "frame=pts", streams: "v")
        let encoded = try Probe.lines(clips.write("video.ts", video), "frame=pts", streams: "v")
        #expect(written.count > 300 && written.count == encoded.count)
    }
}
