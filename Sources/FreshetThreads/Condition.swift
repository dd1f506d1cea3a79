package import FreshetCore
internal import Glibc

/// A mutex with a condition variable. Timeouts use the monotonic clock, so setting the date does not affect them.
package final class Condition: @unchecked Sendable {
    // Safe to share: only the pthread functions access what these point to.
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let changed = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)

    /// An unlocked condition.
    package init() {
        pthread_mutex_init(mutex, nil)
        var attributes = pthread_condattr_t()
        pthread_condattr_init(&attributes)
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
        pthread_cond_init(changed, &attributes)
        pthread_condattr_destroy(&attributes)
    }

    deinit {
        pthread_cond_destroy(changed)
        pthread_mutex_destroy(mutex)
        changed.deallocate()
        mutex.deallocate()
    }

    /// Takes the mutex.
    package func lock() { pthread_mutex_lock(mutex) }

    /// Releases the mutex.
    package func unlock() { pthread_mutex_unlock(mutex) }

    /// Runs `body` with the mutex held.
    package func withLock<Result>(_ body: () -> Result) -> Result {
        lock()
        defer { unlock() }
        return body()
    }

    /// Wakes all threads that wait.
    package func broadcast() { pthread_cond_broadcast(changed) }

    /// Waits until `isMet`. The caller holds the mutex.
    package func wait(until isMet: () -> Bool) {
        while !isMet() { pthread_cond_wait(changed, mutex) }
    }

    /// Waits until `isMet`, for at most `timeout`; false when the time ran out. The caller holds the mutex.
    @discardableResult
    package func wait(timeout: Nanoseconds, until isMet: () -> Bool) -> Bool {
        if isMet() { return true }
        guard timeout > .zero else { return false }
        var deadline = timespec()
        clock_gettime(CLOCK_MONOTONIC, &deadline)
        let nanoseconds = deadline.tv_nsec + Int(timeout.count % 1_000_000_000)
        deadline.tv_sec += Int(timeout.count / 1_000_000_000) + nanoseconds / 1_000_000_000
        deadline.tv_nsec = nanoseconds % 1_000_000_000
        while pthread_cond_timedwait(changed, mutex, &deadline) == 0 {
            if isMet() { return true }
        }
        return isMet()
    }
}
