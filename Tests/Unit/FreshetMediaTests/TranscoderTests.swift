import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct TranscoderTests {
    let clips: Clips
    private static let both = "\(Clips.video) \(Clips.audio)"
    private static let vp8 = "-c:v libvpx -cpu-used 8 -b:v 500k"

    init() throws { clips = try Clips() }

    /// The mean PSNR of the pictures of two files, in dB.
    static func similarity(_ path: String, _ source: String) throws -> Double {
        let graph = "[0:v]setpts=N/TB[a];[1:v]setpts=N/TB[b];[a][b]psnr=stats_file=-"
        let values = try Clips.run(
            "ffmpeg", ["-v", "error", "-i", path, "-i", source, "-lavfi", graph, "-an", "-f", "null", "-"]
        )
        .split(separator: " ").filter { $0.hasPrefix("psnr_y:") }.compactMap { Double($0.dropFirst(7)) }
        return values.reduce(0, +) / Double(max(1, values.count))
    }

    /// Sends `input` through a transcoding thread to a transport stream.
    private func send(_ input: MediaInput.Options, _ options: TranscodeOptions = .auto) throws -> (
        path: String, notices: [String]
    ) {
        let (bench, thread) = (Bench(), try TranscodeThread(options, formatName: "ts"))
        let muxer = try SampleMuxer(.init())
        var source = try MediaInput(input)
        var read = PacketBatch(capacity: 8)
        var made = PacketBatch(capacity: 8)
        var (bytes, hasMore, isDone) = ([UInt8](), true, false)
        let deadline = Date().addingTimeInterval(120)
        while !isDone, Date() < deadline {
            if hasMore { hasMore = try source.read(into: &read, context: &bench.context) }
            try thread.take(&read, passing: &made, context: &bench.context)
            if hasMore || !read.isEmpty {
                _ = try thread.give(into: &made, context: &bench.context)
            } else {
                isDone = try thread.finish(into: &made, context: &bench.context)
            }
            if made.isEmpty { usleep(1000) }
            while let packet = made.popFirst() {
                if packet.unsafeAttachment == nil {
                    bytes += packet.unsafeBytes
                } else {
                    try muxer.take(packet)
                }
            }
        }
        #expect(isDone)
        try muxer.finish()
        return (try clips.write("out.ts", bytes + muxer.unread), bench.notices() + muxer.notices)
    }

    /// How long the audio of `path` plays, in seconds.
    private func audioSeconds(_ path: String) throws -> Double {
        let counts = try Probe.lines(path, "frame=nb_samples", streams: "a").compactMap { Double($0) }
        return try counts.reduce(0, +) / #require(
            Probe.lines(path, "stream=sample_rate", streams: "a").first.flatMap { Double($0) })
    }

    @Test(arguments: [
        (
            "a.webm", "\(both) \(vp8) -c:a libvorbis",
            "vp8 video to h264 and vorbis audio to aac: ts cannot carry them"
        ),
        (
            "a.webm", "\(both) -c:v libvpx-vp9 -cpu-used 8 -c:a libopus",
            "vp9 video to h264: ts cannot carry it"
        ),
        (
            "a.mov", "\(both) -c:v prores -c:a pcm_s24le -ac 8",
            "prores video to h264 and pcm_s24le audio to aac"
        ),
        (
            "a.avi", "\(both) -c:v mjpeg -q:v 2 -c:a pcm_alaw -ar 8000",
            "mjpeg video to h264 and pcm_alaw audio to aac"
        ),
        ("a.flac", "\(Clips.audio) -ar 96000", "flac audio to aac"),
        ("a.wav", "\(Clips.audio) -ar 37800 -c:a pcm_u8", "pcm_u8 audio to aac"),
    ])
    func `what MPEG-TS cannot carry is re-encoded, and one line says so`(
        name: String, coding: String, told: String
    ) throws {
        let source = try clips.make(name, coding)
        let (out, notices) = try send(.init(location: source))
        #expect(notices.count == 1 && notices[0].hasPrefix("transcoding \(told)"), "\(notices)")
        #expect(try abs(audioSeconds(out) - 1.25) < 0.25)
        guard coding.contains("-c:v") else { return }
        #expect(try Probe.frameCount("v", [out]) == 30 && Self.similarity(out, source) > 30)
        let starts = try Probe.lines(out, "stream=start_time").compactMap { Double($0) }
        // AAC begins with one frame of priming.
        #expect(starts.count == 2 && abs(starts[0] - starts[1]) < 0.14, "\(starts)")
    }

    @Test func `a chained Ogg stream keeps its length where its sample rate changes`() throws {
        let links = try [48000, 22050].map {
            try clips.make("\($0).ogg", "-f lavfi -i sine=r=\($0):d=2 -c:a libvorbis")
        }
        let source = try clips.join("a.ogg", links[0], links[1])
        do {
            let seconds = try audioSeconds(send(.init(location: source)).path)
            #expect(abs(seconds - 4) < 0.15)
        } catch let error as StageError {
            // Later versions of libavformat refuse such a chain.
            #expect(error.message == "\(source) broke off: FFmpeg does not support this")
        }
    }

    @Test func `sources that fit no encoder setting are converted, and that is reported`() throws {
        let wide = try clips.make("a.wav", "-f lavfi -i aevalsrc=0|0|0|0|0|0|0|0|0|0|0|0|0:d=0.5")
        #expect(
            try send(.init(location: wide)).notices.last?.hasSuffix("only the first two are kept") == true)
        let sizes = try ["160x120", "120x160"].map {
            try clips.make("\($0).mjpeg", "\(Clips.video) -s \($0)")
        }
        let (out, notices) = try send(.init(location: try clips.join("a.mjpeg", sizes[0], sizes[1])))
        #expect(try notices.last?.contains("changes its size") == true && Probe.frameCount("v", [out]) == 60)
    }

    @Test(arguments: [
        ("a.mp3", "\(Clips.audio) -ar 8000", "mp4", "aac"),
        ("a.avi", "\(Clips.video) -c:v rawvideo -pix_fmt bgr24", "mkv", "h264"),
    ])
    func `what a muxer would refuse is re-encoded`(
        name: String, coding: String, ending: String, codec: String
    ) throws {
        let out = clips.path("out.\(ending)")
        try Bench().recordFrames(.init(location: try clips.make(name, coding)), .init(path: out))
        #expect(try Probe.lines(out, "stream=codec_name") == [codec])
    }

    @Test func `what can be copied is copied`() throws {
        let source = try clips.make("a.mkv", "\(Self.both) \(Clips.h264) -c:a pcm_mulaw -ar 8000")
        #expect(try Contents(send(.init(location: source)).path).pictures == Contents(source).pictures)
        let stream = try clips.show("a.ts")
        let (out, notices) = try send(.init(location: stream), TranscodeOptions(.auto, videoRate: 100_000))
        #expect(try Clips.read(out) == Clips.read(stream))
        #expect(notices == ["--video-rate has no effect: no video is re-encoded; add --transcode all"])
    }

    @Test(arguments: ["a.ts", "a.mp4"]) func `all makes a stream of the rates that are asked for`(
        _ name: String
    ) throws {
        let source = try clips.show(name, seconds: 4, size: "320x240", "-qp 10 -b:a 192k")
        let (out, _) = try send(
            .init(location: source), TranscodeOptions(.all, videoRate: 150_000, audioRate: 32_000))
        let rates = try ["v", "a"].map {
            try Probe.lines(out, "packet=size", streams: $0).compactMap { Int($0) }.reduce(0, +) * 8 / 4
        }
        #expect((100_000...190_000).contains(rates[0]) && (24_000...42_000).contains(rates[1]), "\(rates)")
        #expect(
            try Probe.lines(out, "frame=pict_type", streams: "v").filter { $0 != "P" } == [
                "I", "I", "I", "I",
            ])
    }

    @Test func `a file that is played again keeps one encoder, and another size gets a new one`() throws {
        var options = MediaInput.Options(
            location: try clips.make("a.webm", "\(Self.both) \(Self.vp8) -c:a libvorbis"))
        options.rounds = 2
        let (out, notices) = try send(options)
        #expect(try notices.count == 1 && TransportFacts(Clips.read(out)).versions == [0])
        #expect(try Probe.frameCount("v", [out]) == 60)
        options.rounds = 1
        options.furtherLocations = [
            try clips.make("b.webm", "\(Self.both) \(Self.vp8) -s 321x241 -c:a libvorbis"),
            try clips.show("c.mp4"),
        ]
        let mixed = try send(options).path
        #expect(
            try Probe.lines(mixed, "frame=width", streams: "v")
                == [(30, "160"), (30, "320"), (50, "160")].flatMap { repeatElement($1, count: $0) })
    }

    @Test(arguments: [
        ("webm", ["vp9", "opus"]), ("mp3", ["mp3"]), ("mp2", ["mp2"]), ("ac3", ["ac3"]), ("ogg", ["opus"]),
        ("mkv", ["h264", "aac"]),
    ])
    func `a recording gets the codecs that its container needs`(ending: String, codecs: [String]) throws {
        let out = clips.path("out.\(ending)")
        try Bench().record(try Clips.read(try clips.show("a.ts", seconds: 1.2)), .init(path: out))
        #expect(try Probe.lines(out, "stream=codec_name") == codecs)
        #expect(try abs(audioSeconds(out) - 1.25) < 0.1)
    }

    @Test func `without an H264 encoder the video becomes MPEG-2`() throws {
        final class Collector: FrameWriter {
            let muxer: SampleMuxer
            init(_ muxer: SampleMuxer) { self.muxer = muxer }
            override func take(_ event: FrameEvent) throws(StageError) -> Bool {
                try muxer.take(event)
                return true
            }
            override func finish() throws(StageError) { try muxer.finish() }
        }
        let source = try clips.make("a.webm", "\(Clips.video) \(Self.vp8)")
        let muxer = try SampleMuxer(.init())
        try Transcoder(
            .auto, for: .transportStream, into: Collector(muxer), videoEncoders: ["none", "mpeg2video"]
        )
        .takeAll(of: Demuxer(FFmpeg.load(), .init(url: source)))
        let out = try clips.write("out.ts", Array(muxer.unread))
        #expect(try Probe.lines(out, "stream=codec_name") == ["mpeg2video"])
        #expect(try Probe.frameCount("v", [out]) == 30 && Self.similarity(out, source) > 28)
    }

    @Test func `rates that cannot be used are refused`() {
        #expect(throws: StageError.self) { try TranscodeOptions(.off, videoRate: 1_000_000) }
        #expect(throws: StageError.self) { try TranscodeOptions(.all, videoRate: 500) }
        #expect(throws: StageError.self) { try TranscodeOptions(.all, audioRate: 5_000_000) }
    }
}
