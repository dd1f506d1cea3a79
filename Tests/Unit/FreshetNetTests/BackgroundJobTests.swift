import FreshetNet
import Glibc
import Synchronization
import TestSupport
import Testing

struct BackgroundJobTests {
    private final class Flags: Sendable {
        let mayReturn = Atomic(false)
        let completionCount = Atomic(0)
    }

    @Test("Neither starting a job nor dropping it waits for its work")
    func neverWaits() async throws {
        let flags = Flags()
        let start = {
            BackgroundJob(name: "test") {
                for _ in 0..<30_000 where !flags.mayReturn.load(ordering: .acquiring) { usleep(1000) }
                return flags.mayReturn.load(ordering: .acquiring)
            } completion: {
                flags.completionCount.add(1, ordering: .releasing)
            }
        }
        _ = start()
        let kept = start()
        #expect(!kept.isDone && flags.completionCount.load(ordering: .acquiring) == 0)
        flags.mayReturn.store(true, ordering: .releasing)
        try await wait(for: "both jobs", within: 60) { flags.completionCount.load(ordering: .acquiring) == 2 }
        #expect(kept.result == true)
    }
}
