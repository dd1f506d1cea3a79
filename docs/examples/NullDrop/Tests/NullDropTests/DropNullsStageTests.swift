import FreshetCore
import Testing

@testable import NullDrop

struct DropNullsStageTests {
    private let video: [UInt8] = [0x47, 0x01, 0x00, 0x10] + Array(repeating: 0, count: 184)
    private let null: [UInt8] = [0x47, 0x1F, 0xFF, 0x10] + Array(repeating: 0xFF, count: 184)

    @Test func `null packets are dropped, until a reload turns that off`() throws {
        let tester = try StageTester(DropNullsStage.self, ["enabled": "true"])
        #expect(try tester.process([null + video + null, null, video]) == [video, video])
        try tester.change(to: ["enabled": "false"])
        #expect(try tester.process([null + video]) == [null + video])
        #expect(tester.takeEvents() == [.notice("null packets are kept")])
    }
}
