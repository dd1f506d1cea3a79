import FreshetCore
import Testing

@testable import FreshetNet

@Suite final class LoopLoadTests {
    private var load = LoopLoad(at: .zero)
    private var now = Instant.zero

    private func run(windows: Int, percent: Int64, waitMilliseconds: Int64 = 100, viewers: Int = 1000) {
        for _ in 0..<windows {
            load.noteBusy(for: LoopLoad.window * percent / 100)
            load.noteWait(.milliseconds(waitMilliseconds))
            now = now + LoopLoad.window
            load.advance(to: now, viewerCount: viewers)
        }
    }

    @Test func `a busy loop first batches, then refuses, and recovers in the opposite order`() {
        run(windows: 10, percent: 100)
        #expect(load.batchInterval == LoopLoad.longestInterval && !load.isOverloaded)
        run(windows: 4, percent: 100)
        run(windows: 20, percent: 85)
        #expect(load.isOverloaded && load.deadline != nil)
        run(windows: 4, percent: 50)
        #expect(load.batchInterval == LoopLoad.longestInterval && !load.isOverloaded)
        run(windows: 10, percent: 5)
        #expect(load.batchInterval == .zero && load.deadline == nil)
    }

    @Test func `a fast download neither delays a few viewers nor turns any away`() {
        run(windows: 100, percent: 100, waitMilliseconds: 5, viewers: 5)
        #expect(load.batchInterval == .milliseconds(1) && !load.isOverloaded)
    }

    @Test func `the bursts of keyframes are no overload`() {
        for _ in 0..<20 {
            run(windows: 3, percent: 100)
            #expect(!load.isOverloaded)
            run(windows: 1, percent: 60)
        }
    }
}
