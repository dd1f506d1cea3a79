import Foundation
import FreshetCore
import Testing

@testable import FreshetMedia

@Suite struct FrameRecordingTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func segments(of stream: [UInt8], _ ending: String) throws -> [String] {
        var options = Recorder.Options(path: clips.path("part-%02d.\(ending)"))
        options.segment = .seconds(2)
        try Bench().record(stream, options)
        return try FileManager.default.contentsOfDirectory(atPath: clips.folder).filter {
            $0.hasPrefix("part")
        }.sorted()
            .map(clips.path)
    }

    @Test(
        arguments: ["ts", "mkv", "mp4"], [[0x100], [0x100, 0x101], [0x100, 0x101, 0x102]] as [Set<UInt16>])
    func `segments go on when the first tracks stop`(ending: String, stopped: Set<UInt16>) throws {
        let path = try clips.show(
            "a.ts", seconds: 20, size: "64x48",
            "-map 0 -map 1 -map 0 -map 1 -program st=0:st=1 -program st=2:st=3")
        let parts = try segments(
            of: TransportEdits.removing(stopped, from: Clips.read(path), in: 0.15..<1), ending)
        #expect((7...10).contains(parts.count), "\(parts.count)")
        #expect(try Probe.frameCount("a", [parts[parts.count - 2]]) > 0)
    }

    @Test func `every picture of two videos with different GOPs can be decoded from its own file`() throws {
        let path = try clips.show("a.ts", seconds: 12, size: "64x48", "-map 0 -map 0 -map 1 -g:v:1 130")
        let parts = try segments(of: Clips.read(path), "mkv")
        #expect(parts.count == 6)
        #expect(try Probe.frameCount("v", parts) == 600)
        #expect(try Probe.packetCount("a", parts) == Probe.packetCount("a", [path]))
    }

    /// The type and the offset of each box at the top of an MP4.
    private func boxes(of file: [UInt8]) -> [(type: String, offset: Int)] {
        var found: [(type: String, offset: Int)] = []
        var offset = 0
        while offset + 8 <= file.count {
            found.append((String(decoding: file[offset + 4..<offset + 8], as: UTF8.self), offset))
            offset += max(8, file[offset..<offset + 4].reduce(0) { $0 << 8 | Int($1) })
        }
        return found
    }

    @Test(arguments: ["", "fragmented-mp4"])
    func `a finished MP4 is an ordinary one where FFmpeg can make that`(format: String) throws {
        let path = try clips.show("a.ts", seconds: 4, size: "64x48", "-bf 2")
        var options = Recorder.Options(path: clips.path("out.mp4"))
        options.formatName = format
        try Bench().record(try Clips.read(path), options)
        let types = boxes(of: try Clips.read(options.path)).map(\.type)
        #expect(types.first == "ftyp" && types.count { $0 == "moov" } == 1, "\(types)")
        #expect(types.contains("moof") == !(FFmpegVersion.writesHybridMP4 && format.isEmpty), "\(types)")
        #expect(try Contents(options.path).pictures == Contents(path).pictures)
        #expect(try Contents.times(options.path, 1).count == Contents.times(path, 1).count)
    }

    @Test(arguments: [0.1..<0.8, 0.35..<0.55, 0.3..<0.9] as [Range<Double>])
    func `an MP4 keeps the times of audio that pauses`(pause: Range<Double>) throws {
        let path = try clips.show("a.ts", seconds: 6, size: "64x48", "-bf 2")
        let edited = try clips.write(
            "b.ts", TransportEdits.removing([0x101], from: Clips.read(path), in: pause))
        let output = clips.path("out.mp4")
        try Bench().record(try Clips.read(edited), Recorder.Options(path: output))
        func lead(_ path: String) throws -> Double {
            try #require(Contents.times(path, 1).last).presentation
                - #require(Contents.times(path, 0).last).presentation
        }
        #expect(try abs(lead(output) - lead(edited)) < 0.03)
    }

    @Test func `an MP4 keeps the times of audio that returns in a later segment`() throws {
        let path = try clips.show("a.ts", seconds: 12, size: "64x48", "-bf 2")
        var options = Recorder.Options(path: clips.path("part-%02d.mp4"))
        options.segment = .seconds(6)
        try Bench().record(TransportEdits.removing([0x101], from: Clips.read(path), in: 0.45..<0.78), options)
        let ends = try [0, 1].map {
            try #require(Contents.times(clips.path("part-02.mp4"), $0).last).presentation
        }
        #expect(abs(ends[0] - ends[1]) < 0.3, "\(ends)")
    }
}
