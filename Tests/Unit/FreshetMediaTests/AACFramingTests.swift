import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct AACFramingTests {
    let clips: Clips
    /// FFmpeg's encoder describes this layout by a program config element, in the first frame only.
    private static let sideSpeakers = "-af aformat=channel_layouts=5.1(side) -ac 6"

    init() throws { clips = try Clips() }

    @Test func `known configurations are read, and written as ADTS headers`() throws {
        let stereo = try #require(AudioSpecificConfig([0x11, 0x90]))
        #expect(stereo.objectType == 2 && stereo.rateIndex == 3 && stereo.channels == 2 && stereo.fitsADTS)
        let frame = [UInt8](repeating: 0x21, count: 364).withUnsafeBytes(stereo.adtsFrame)
        #expect(frame?.prefix(7) == [0xFF, 0xF1, 0x4C, 0x80, 0x2E, 0x7F, 0xFC])
        // HE-AAC, 22.05 kHz core under SBR; then 960-sample frames; then ELD.
        let explicit = try #require(AudioSpecificConfig([0x2B, 0x92, 0x08, 0x00]))
        #expect(explicit.objectType == 2 && explicit.rateIndex == 7 && explicit.fitsADTS)
        #expect(AudioSpecificConfig([0x11, 0x94])?.fitsADTS == false)
        #expect(AudioSpecificConfig([0xF8, 0xE8, 0x50, 0x00]) == nil)
    }

    @Test(
        arguments: ["-mpegts_flags latm", sideSpeakers, "\(sideSpeakers) -mpegts_flags latm"],
        ["mp4", "mkv", "aac"])
    func `every framing and layout is copied into every container`(coding: String, ending: String) throws {
        let source = try clips.show("a.ts", coding)
        let (bench, out) = (Bench(), clips.path("out.\(ending)"))
        try bench.record(try Clips.read(source), .copying(to: out))
        #expect(try Probe.lines(out, "stream=codec_name", streams: "a") == ["aac"])
        #expect(try Contents(out).audio == Contents(source).audio)
        #expect(bench.notices().allSatisfy { $0.contains("h264") })
    }

    @Test func `ADTS headers beside a configuration are not doubled`() throws {
        let plain = try clips.show("a.flv")
        var flv = try FLV(plain)
        let configuration = try #require(AudioSpecificConfig([0x11, 0x90]))
        flv.tags = try flv.tags.map { tag in
            guard FLV.isAudio(tag), !FLV.isHeader(tag) else { return tag }
            let frame = try #require(Array(tag[13..<tag.count - 4]).withUnsafeBytes(configuration.adtsFrame))
            func bytes(_ size: Int) -> [UInt8] { withUnsafeBytes(of: UInt32(size).bigEndian, Array.init) }
            return [
                [8], Array(bytes(frame.count + 2)[1...]), Array(tag[4..<13]), frame, bytes(frame.count + 13),
            ].flatMap { $0 }
        }
        let stream = try Bench().transportStream(.init(location: try clips.write("b.flv", flv.bytes)))
        #expect(try Contents(clips.write("a.ts", stream)).audio == Contents(plain).audio)
    }

    @Test func `a receiver that joins late learns a layout that is not standard`() throws {
        let stream = try Bench().transportStream(.init(location: try clips.show("a.mp4", Self.sideSpeakers)))
        let out = clips.path("out.mp4")
        try Bench().record(Array(stream.dropFirst(stream.count / 188 / 3 * 188)), .copying(to: out))
        #expect(try Probe.lines(out, "stream=channels", streams: "a") == ["6"])
        // Two thirds of 94 frames.
        #expect(try Probe.frameCount("a", [out]) > 60)
    }

    @Test(arguments: ["adts", "latm"]) func `a stream that is joined in mid-frame is recorded`(
        _ format: String
    ) throws {
        let whole = try Clips.read(try clips.make("a", "-f lavfi -i sine=r=48000:d=2 -c:a aac -f \(format)"))
        var options = MediaInput.Options(location: try clips.write("b", Array(whole.dropFirst(1001))))
        options.formatName = format == "adts" ? "aac" : "loas"
        try Bench().recordFrames(options, .copying(to: clips.path("out.m4a")))
        // FFmpeg repeats the configuration of LATM every twenty frames.
        #expect(try Probe.frameCount("a", clips.recording("out", "m4a")) >= (format == "adts" ? 88 : 75))
    }

    @Test(arguments: ["adts", "latm"]) func `damaged frames never trap the readers`(_ format: String) throws {
        let frames = try Clips.read(
            try clips.make("a", "\(Clips.audio) \(Self.sideSpeakers) -c:a aac -f \(format)"))
        var (random, readCount) = (PRNG(seed: 5), 0)
        var framing = AACFraming(format == "adts" ? .adts : .latm)
        for _ in 0..<3000 {
            var bytes = Array(frames.prefix(1 + Int(random.next() % 700)))
            for _ in 0..<3 {
                bytes[Int(random.next() % UInt64(min(40, bytes.count)))] ^= 1 << UInt8(random.next() % 8)
            }
            bytes.withUnsafeBytes { damaged in
                _ = framing.frameStart(in: damaged)
                _ = AudioHeaders.signature(of: damaged)
                guard let payload = framing.payload(of: damaged) else { return }
                readCount += 1
                #expect(payload.count < damaged.count)
            }
            _ = AudioSpecificConfig(Array(bytes.suffix(20)))
        }
        #expect(readCount > 100)
    }
}
