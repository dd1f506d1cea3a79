import Foundation
import FreshetCore
import Testing

@testable import NullDrop

struct LoopFileStageTests {
    @Test func `the file repeats at its rate, in virtual time`() throws {
        let packet: [UInt8] = [0x47] + Array(repeating: 1, count: 187)
        let file = FileManager.default.temporaryDirectory.appending(path: "loop-\(UUID()).ts")
        try Data(packet).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        // One packet is due at once, and then one every 10 ms.
        let tester = try StageTester(LoopFileStage.self, ["path": file.path, "rate": "150400"])
        #expect(try tester.advance(by: .seconds(1)) == Array(repeating: packet, count: 101))
    }
}
