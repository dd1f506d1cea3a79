import FreshetCore
import Testing

@testable import FreshetEngine

struct ViewerWaitTests {
    @Test(arguments: [false, true])
    func `a file waits for its viewers, and a received stream only briefly`(isReceived: Bool) throws {
        var context = StageContext(pool: PacketPool(slotCount: 1), random: PRNG(seed: 1))
        context.shared.isReceivedLive = isReceived
        var wait = try #require(ViewerWait(for: 2))
        var actions: [ViewerWait.Action] = []
        for viewerCount in [0, 0, 1, 1, 2] {
            actions.append(wait.judge(viewerCount: viewerCount, context: &context))
            context.now = context.now + .seconds(1)
        }
        let noticeCount = context.events.count
        #expect(actions == [.hold, .hold] + (isReceived ? [.skip, .skip] : [.hold, .hold]) + [.start])
        #expect(noticeCount == (isReceived ? 1 : 0))
    }
}
