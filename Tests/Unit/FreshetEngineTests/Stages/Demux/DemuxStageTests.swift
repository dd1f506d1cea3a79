import Foundation
import FreshetCore
import FreshetEngine
import TestSupport
import Testing

@Suite struct DemuxStageTests {
    /// Copies a clip with `file`, which takes no coded frames; how many bytes.
    private func copy(_ clip: String) throws -> Int {
        let scratch = try Scratch()
        let sink = "file path=\(scratch.file("copy"))"
        let pipeline = try Pipeline(text: "demux input=\(TestMedia.clip(clip)) ! \(sink)")
        try Engine(pipeline).run { _ in }
        return scratch.bytes("copy").count
    }

    @Test func `coded frames that nobody behind takes are refused, with what to do`() throws {
        let error = #expect(throws: PipelineError.self) { try copy("clip.mp4") }
        #expect(error?.message.contains("put remux format=ts before file") == true)
        #expect(try copy("clip.ts") > 0)
    }
}
