import CFFmpeg
import FreshetCore
import FreshetWire
import TestSupport
import Testing

@testable import FreshetMedia

@Suite struct TransportStreamReaderTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func read(_ stream: [UInt8], finishes: Bool = true) throws -> (
        formats: [MediaFormat], frames: [TrackFrame]
    ) {
        let reader = TransportStreamReader(
            try FFmpeg.load(), name: "it", for: .whole(StreamSelection("")),
            startTimeoutMicroseconds: 5_000_000)
        for start in stride(from: 0, to: stream.count, by: 1000) {
            try stream[start...].prefix(1000).withUnsafeBytes { try reader.append($0) }
        }
        if finishes { try reader.finish() }
        var formats: [MediaFormat] = []
        var frames: [TrackFrame] = []
        for event in reader.popEvents() {
            if case .format(let format) = event { formats.append(format) }
            guard case .frame(let sample) = event, let format = formats.last else { continue }
            frames.append(
                TrackFrame(sample: sample, stream: sample.track, track: format.tracks[sample.track]))
        }
        return (formats, frames)
    }

    @Test(arguments: [
        "", "-mpegts_flags latm", "-c:v mpeg2video -c:a mp2", "-c:v mpeg4 -c:a libmp3lame", "-c:a eac3",
        "-c:a libopus",
        "-c:a dca -strict -2",
    ])
    func `codecs, frames and times are those that FFmpeg reads`(coding: String) throws {
        let clip = try clips.show("a.ts", coding)
        let (formats, frames) = try read(Clips.read(clip))
        #expect(
            try formats.map { $0.tracks.map { $0.ffmpeg.codecName($0.codec) } } == [
                Probe.lines(clip, "stream=codec_name")
            ])
        for stream in 0...1 {
            let own = frames.filter { $0.stream == stream }.map {
                Double($0.sample.packet.pointee.pts) / 90_000
            }
            let expected = try Contents.times(clip, stream).map(\.presentation)
            #expect(own.elementsEqual(expected) { abs($0 - $1) < 0.0005 }, "\(own) \(expected)")
        }
    }

    @Test(arguments: [0x06, 0x15, 0x86, 0xC3] as [UInt8])
    func `a stream of unknown data holds no frame back`(type: UInt8) throws {
        let stream = TransportEdits.adding(
            type: type, descriptors: [], to: try Clips.read(clips.show("a.ts")))
        #expect(try read(stream, finishes: false).frames.count(where: \.track.isVideo) >= 48)
    }

    @Test(arguments: [0x06, 0x04, 0x11] as [UInt8])
    func `AAC under a wrong stream type is found by its content`(type: UInt8) throws {
        let clip = try clips.show("a.ts")
        let (formats, frames) = try read(TransportEdits.changingMap(of: Clips.read(clip)) { $0[17] = type })
        #expect(formats.map { $0.tracks.map(\.name) } == [["h264 video", "aac audio"]])
        #expect(try frames.count(where: \.track.isAudio) == Contents.times(clip, 1).count)
    }

    @Test func `a PMT of several packets that replaces all streams is one change`() throws {
        let parts = try [clips.makeWide("a.ts"), clips.makeWide("b.ts", "-mpegts_start_pid 512")].map(
            Clips.read)
        let (formats, frames) = try read(parts[0] + parts[1])
        #expect(formats.count == 2 && formats[0].tracks.count == formats[1].tracks.count)
        #expect(try frames.count == 2 * read(parts[0]).frames.count)
    }

    @Test func `reordered pictures without a DTS get rising ones`() throws {
        let clip = try clips.show("a.ts", "-an -x264-params bframes=2:b-adapt=0")
        let stream = try TransportEdits.packets(Clips.read(clip)).flatMap { packet in
            var edited = packet
            if packet[1...2] == [0x41, 0], let header = TSPacket(parsing: packet.span.bytes) {
                edited[header.payloadOffset + 7] &= 0xBF
            }
            return edited
        }
        let times = try read(stream).frames.map(\.sample.packet.pointee)
        #expect(times.count == 50 && times.allSatisfy { $0.dts <= $0.pts })
        #expect(zip(times, times.dropFirst()).allSatisfy { $0.dts < $1.dts })
    }

    @Test func `a stream without tables is still recorded`() throws {
        let clip = try clips.show("a.ts")
        let stream = try TransportEdits.packets(Clips.read(clip)).filter {
            (0x100...0x101).contains(TransportEdits.pid($0))
        }
        try Bench().record(Array(stream.joined()), .init(path: clips.path("out.mkv")))
        #expect(try Probe.pictures([clips.path("out.mkv")]) == Probe.pictures([clip]))
    }

    @Test func `after any damage, the outputs play the clean stream that follows`() throws {
        let clean = try Clips.read(
            clips.show("a.ts", size: "64x48", "-map 0 -map 1 -map 1 -c:a:1 ac3 -b:a 48k"))
        for seed in UInt64(1)...40 where seed % TestSize.value(4, full: 1) == 0 {
            var random = PRNG(seed: seed)
            var damaged = clean
            // The headers are at the front of a packet.
            for _ in 0..<seed * 5 {
                damaged[Int(random.below(UInt64(clean.count / 188)) * 188 + random.below(36))] = UInt8(
                    random.below(256))
            }
            #expect(try read(damaged + clean).frames.count(where: \.track.isVideo) >= 50, "seed \(seed)")
            let bench = try LiveBench()
            var milliseconds = 0
            bench.outputs = [
                try .hls(
                    of: bench.ring, variants: { [] }, deliver: { milliseconds += $0.milliseconds },
                    report: { _ in }),
                try ChunkRemuxer.makeOutput(of: bench.ring, transcoding: .off) { _ in },
            ]
            try bench.play(damaged + clean)
            try bench.finish()
            #expect((900..<60_000).contains(milliseconds), "seed \(seed)")
        }
    }
}
