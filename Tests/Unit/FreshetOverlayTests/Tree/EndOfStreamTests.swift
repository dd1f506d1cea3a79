import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct EndOfStreamTests: PartSuite {
    @Test func `the first end counts, and its BYE is sent three times`() {
        var end = EndOfStream()
        #expect([end.finish(at: 7, now: .zero), end.finish(at: 8, now: .zero)] == [true, false])
        let times = (0...100).filter { end.takeBye(now: at($0)) }
        #expect(times == [0, 20, 40])
        #expect(end.finalSequence == 7 && end.hasQueuedAllByes && end.deadline == nil)
    }
}
