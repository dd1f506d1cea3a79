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
        #expect(try Probe.frameCount("a", parts) == Probe.frameCount("a", [path]))
    }
}
