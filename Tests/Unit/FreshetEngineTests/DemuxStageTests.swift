import Foundation
import FreshetCore
import FreshetEngine
import TestSupport
import Testing

@Suite struct DemuxStageTests {
    /// Copies a clip with `file`, which takes no coded frames; how many bytes.
    private static func copy(_ clip: String) throws -> Int {
        let scratch = try Scratch()
        let sink = "file path=\(scratch.file("copy"))"
        let pipeline = try Pipeline(text: "demux input=\(TestMedia.clip(clip)) ! \(sink)")
        try Engine(pipeline).run { _ in }
        return scratch.bytes("copy").count
    }

    /// In a process of its own, because an engine that stops interrupts the media I/O of all other tests.
    @Test func `coded frames that nobody behind takes are refused, with what to do`() async {
        await #expect(processExitsWith: .success) {
            let error = #expect(throws: PipelineError.self) { try DemuxStageTests.copy("clip.mp4") }
            #expect(error?.message.contains("put remux format=ts before file") == true)
            let byteCount = try DemuxStageTests.copy("clip.ts")
            #expect(byteCount > 0)
        }
    }
}
