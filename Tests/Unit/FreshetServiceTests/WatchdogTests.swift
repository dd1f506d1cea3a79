import Testing

@testable import FreshetService

@Suite struct WatchdogTests {
    @Test func `a thread that waits for a lock is told from one that waits for a disk`() {
        func activity(_ state: String, _ waitChannel: String) -> Watchdog.Activity {
            Watchdog.Activity(stat: "7 (a) D (b) \(state) 1 7", waitChannel: waitChannel)
        }
        #expect(activity("D", "percpu_rwsem_wait") == .disk)
        #expect(activity("S", "request_wait_answer") == .systemCall)
        #expect(activity("S", "pipe_read") == .other)
        #expect(
            [activity("S", "futex_wait_queue"), activity("R", "0"), activity("t", "ptrace_stop")] == [
                .other, .other, .other,
            ])
    }
}
