import Foundation
import Testing

@testable import FreshetMedia

@Suite struct CutShortFileTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func recording(_ ending: String, format: String = "") throws -> [UInt8] {
        var options = Recorder.Options(path: clips.path("whole.\(ending)"))
        options.formatName = format
        try Bench().record(try Clips.read(clips.show("in.ts", seconds: 3)), options)
        return try Clips.read(clips.path("whole.\(ending)"))
    }

    @Test(arguments: ["ts", "mkv", "mp4"], [0, 5000])
    func `a file is cut back to its last whole unit`(ending: String, zeroCount: Int) throws {
        // A file that is still being written has its fragments.
        let whole = try recording(ending, format: ending == "mp4" ? "fragmented-mp4" : "")
        let cut = whole.prefix(whole.count * 2 / 3) + repeatElement(0, count: zeroCount)
        let path = try clips.write("cut.\(ending)", Array(cut))
        let isWhole = CutShortFile(path: path)?.makeWhole()
        let left = try Clips.read(path)
        var expected = whole
        if ending == "mkv" {
            let id = try #require(whole.firstRange(of: [0x18, 0x53, 0x80, 0x67]))
            let unknownSize: [UInt8] = [1] + repeatElement(0xFF, count: 7)
            expected.replaceSubrange(id.upperBound..<id.upperBound + 8, with: unknownSize)
        }
        #expect(isWhole == true && expected.starts(with: left) && left.count > whole.count / 3)
        if ending == "ts" {
            #expect(left.count % 188 == 0)
        } else {
            let original = try Probe.pictures([clips.path("whole.\(ending)")])
            #expect(try Set(Probe.pictures([path])).isSubset(of: original))
        }
    }

    @Test(arguments: ["ts", "mkv", "mp4", "mov"]) func `a complete file keeps its pictures`(ending: String)
        throws
    {
        let path = try clips.write("copy.\(ending)", recording(ending))
        let isWhole = CutShortFile(path: path)?.makeWhole()
        #expect(try isWhole == true && Probe.pictures([path]).count == 75)
    }

    @Test(arguments: [("mov", 20_000), ("mkv", 100), ("mp4", 100), ("ts", 100), ("ts", 0)])
    func `a file without a whole unit is left as it is`(ending: String, count: Int) throws {
        let bytes = Array(try recording(ending).prefix(count))
        let path = try clips.write("cut.\(ending)", bytes)
        let isWhole = CutShortFile(path: path)?.makeWhole()
        #expect(try isWhole == false && Clips.read(path) == bytes)
    }
}
