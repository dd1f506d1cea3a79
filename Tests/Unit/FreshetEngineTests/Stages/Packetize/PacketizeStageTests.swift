import FreshetCore
import FreshetEngine
import Testing

@Suite struct PacketizeStageTests {
    private func stage(_ name: String, _ text: String) throws -> PacketizeStage {
        try PacketizeStage(
            arguments: try StageArguments(descriptor: PacketizeStage.descriptor, texts: [(name, text)]))
    }

    @Test func `clock references are a millisecond apart at least`() throws {
        _ = try stage("pcr-interval", "1ms")
        for interval in ["0", "999us"] {
            let error = #expect(throws: StageError.self) { _ = try stage("pcr-interval", interval) }
            #expect(error?.kind == .usage && error?.message.contains("1ms") == true)
        }
    }
}
