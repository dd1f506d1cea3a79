import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

@Suite struct ListAudioTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func sounds(_ codings: [String]) throws -> [String] {
        try codings.enumerated().map { try clips.make("\($0).mka", "\(Clips.audio) -strict -2 \($1)") }
    }

    /// The sample rate's index and the channel configuration of each ADTS header, each run once.
    private func headers(in path: String) throws -> [[UInt8]] {
        let bytes = try Clips.read(path)
        var found: [[UInt8]] = []
        for place in stride(from: 0, to: bytes.count, by: 188) {
            guard let packet = TSPacket(parsing: bytes.span.bytes, at: place),
                packet.flags.contains(.startsUnit),
                let header = PESHeader(leniently: packet, bytes: bytes.span.bytes, at: place), header.isAudio
            else { continue }
            let start = place + packet.payloadOffset + header.headerByteCount
            let fields = [bytes[start + 2] >> 2 & 15, (bytes[start + 2] & 1) << 2 | bytes[start + 3] >> 6]
            if found.last != fields { found.append(fields) }
        }
        return found
    }

    @Test(arguments: [
        (["-c:a aac -ac 2", "-c:a aac -ar 44100", "-c:a aac -ac 6", "-c:a ac3"], [3, 2] as [UInt8]),
        (["-c:a aac -ar 44100 -ac 6", "-c:a aac -ac 2"], [4, 6]),
        (["-c:a flac -ar 96000", "-c:a aac"], [3, 1]),
        // One mono clip does not make the others mono.
        (["-c:a aac", "-c:a aac", "-c:a aac -ac 2"], [3, 2]),
        (["-c:a aac -ar 22050 -ac 2", "-c:a aac"], [3, 2]),
        // A low rate stays only while nothing is better.
        (["-c:a aac -ar 16000", "-c:a aac -ar 8000"], [8, 1]),
        (["-c:a aac -ar 8000", "-c:a aac -ac 2"], [3, 2]),
        // No encoder makes these.
        (["-c:a aac -ac 4", "-c:a aac -ac 2"], [3, 6]), (["-c:a dca -ac 2", "-c:a mp2"], [3, 2]),
    ])
    func `AAC has one configuration from start to end`(codings: [String], expected: [UInt8]) throws {
        let sent = try clips.send(sounds(codings)).path
        #expect(try Probe.lines(sent, "stream=codec_name") == ["aac"])
        #expect(try headers(in: sent) == [expected])
    }

    @Test(arguments: ["-c:a aac -ac 6", "-c:a dca -ac 2", "-c:a mp2 -ar 24000"])
    func `entries that match are copied`(coding: String) throws {
        let notices = try clips.send(sounds([coding, coding])).notices
        #expect(notices.isEmpty, "\(notices)")
    }

    @Test(arguments: [
        "-c:a mp2 -ar 24000", "-c:a libmp3lame -ar 11025", "-c:a ac3 -ar 32000", "-c:a libopus",
    ])
    func `other codecs are matched too`(coding: String) throws {
        let paths = try sounds([coding + " -ac 2", "-c:a flac -ar 8000"])
        let entries = "stream=codec_name,sample_rate,channels"
        let sent = try clips.send(paths).path
        #expect(try Probe.lines(sent, entries) == Probe.lines(paths[0], entries))
        #expect(try Probe.runs(sent, "channels", streams: "a") == ["2"])
    }

    @Test func `a second language stays, and has the main audio where an entry lacks it`() throws {
        let two = "-map 0 -map 0 -c:a aac -metadata:s:a:0 language=eng -metadata:s:a:1 language=deu"
        let paths = try sounds([two, "-c:a ac3", two])
        let sent = try clips.send(paths).path
        #expect(
            try Probe.lines(sent, "stream=codec_name:stream_tags=language").prefix(4) == [
                "aac", "eng", "aac", "deu",
            ])
        for stream in ["a:0", "a:1"] {
            let steps = try Probe.steps(stream, sent)
            #expect(steps.count > 160 && steps.allSatisfy { $0 < 0.045 })
        }
        #expect(try Probe.steps("a:1", clips.send(paths, .off).path).contains { $0 > 1 })
    }

    @Test func `audio that states no language keeps that of the entry before`() throws {
        let paths = [
            try clips.show("a.mp4", "-metadata:s:a language=eng"), try clips.show("b.mp4", size: "320x240"),
            try clips.show("c.mp4", "-metadata:s:a language=deu"),
        ]
        let packets = try TransportEdits.packets(Clips.read(clips.send(paths).path))
        let maps = packets.filter { TransportEdits.pid($0) == 0x1000 }
        let languages = maps.map { map in ["eng", "deu"].first { map.contains(Array($0.utf8)) } }
        #expect(Set(languages) == ["eng", "deu"])
    }

    @Test func `a later entry's second track is there from the start`() throws {
        let sent = try clips.send([clips.show("a.mp4"), clips.show("b.mkv", "-map 0 -map 1 -map 1")]).path
        #expect(try Probe.steps("a:1", sent).count > 180)
    }

    @Test func `with all tracks re-encoded, the audio keeps its rate and layout`() throws {
        let paths = try sounds(["-c:a mp2 -ar 44100 -ac 2", "-c:a aac", "-c:a ac3 -ac 6"])
        #expect(try headers(in: clips.send(paths, TranscodeOptions(.all)).path) == [[4, 2]])
    }

    @Test func `audio that stops in a transport stream keeps its PID, and gets silence`() throws {
        let sound = "-f lavfi -i sine=r=48000:d=18,aselect=lt(t\\,1)+gte(t\\,16)"
        let path = try clips.make("a.ts", "-f lavfi -i testsrc2=s=32x32:d=18 \(sound) \(Clips.h264) -c:a aac")
        let sent = try clips.send([path, path])
        let steps = try Probe.steps("a", sent.path)
        #expect(abs(steps.reduce(0, +) - 36) < 0.3 && steps.allSatisfy { $0 < 0.15 }, "\(steps.max() ?? 0)")
        #expect(sent.notices.isEmpty, "\(sent.notices)")
    }

    @Test func `a second track that no encoder makes is copied only if all entries have it`() throws {
        let paths = try sounds(["-map 0 -map 0 -c:a:0 aac -c:a:1 dca", "-c:a aac"])
        #expect(try Probe.lines(clips.send(paths).path, "stream=codec_name") == ["aac", "aac"])
        #expect(
            try Probe.lines(clips.send([paths[0], paths[0]]).path, "stream=codec_name") == ["aac", "dts"])
    }
}
