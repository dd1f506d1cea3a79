import FreshetCore
import FreshetNet
import FreshetThreads
import Synchronization
import Testing

@Suite struct LoopThreadTests {
    @Test func aThreadRunsItsClosureOnceBeforeItIsJoined() throws {
        let count = SharedCount()
        let thread = try #require(LoopThread(name: "test") { count.add(1) })
        thread.join()
        thread.join()
        #expect(count.value == 1)
    }

    @Test func aThreadSleepsAndWakes() throws {
        let deadline = MonotonicClock.now + .milliseconds(2)
        let woken = SharedCount()
        let thread = try #require(
            LoopThread(name: "test") {
                if MonotonicClock.sleep(until: deadline) >= deadline { woken.add(1) }
            })
        thread.join()
        #expect(woken.value == 1)
    }
}

private final class SharedCount: Sendable {
    private let count = Atomic(0)
    var value: Int { count.load(ordering: .relaxed) }
    func add(_ number: Int) { _ = count.add(number, ordering: .relaxed) }
}
