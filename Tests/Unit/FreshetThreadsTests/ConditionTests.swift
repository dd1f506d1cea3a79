import FreshetCore
import FreshetNet
import FreshetThreads
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(5))) struct ConditionTests {
    @Test func `a broadcast ends a wait, with or without a timeout`() throws {
        let condition = Condition()
        let turn = Atomic(0)
        condition.lock()
        let thread = LoopThread(name: "test") {
            condition.withLock {
                turn.store(1, ordering: .relaxed)
                condition.broadcast()
                condition.wait { turn.load(ordering: .relaxed) == 2 }
                turn.store(3, ordering: .relaxed)
            }
        }
        let isMet = condition.wait(timeout: .seconds(100)) { turn.load(ordering: .relaxed) == 1 }
        turn.store(2, ordering: .relaxed)
        condition.broadcast()
        condition.unlock()
        try #require(thread).join()
        let last = turn.load(ordering: .relaxed)
        #expect(isMet && last == 3)
    }

    @Test func `a wait that is not met ends no earlier than its timeout`() {
        let (condition, began) = (Condition(), MonotonicClock.now)
        let isMet = condition.withLock { condition.wait(timeout: .milliseconds(5)) { false } }
        #expect(!isMet && MonotonicClock.now - began >= .milliseconds(5))
    }
}
