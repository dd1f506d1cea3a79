import Glibc

/// A bounded queue of events from one thread to another.
final class FrameQueue: @unchecked Sendable {
    // Safe to share: every access to the state below is made with the mutex held.
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let changed = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
    private let capacity: Int
    private let wakeup: Int32
    private var events: [FrameEvent] = []
    private var isClosed = false

    /// A queue of up to `capacity` events. `wakeup` is an event descriptor to signal when an empty queue gets an event or
    /// is closed; -1 for none.
    init(capacity: Int, wakeup: Int32 = -1) {
        self.capacity = capacity
        self.wakeup = wakeup
        pthread_mutex_init(mutex, nil)
        pthread_cond_init(changed, nil)
    }

    deinit {
        pthread_cond_destroy(changed)
        pthread_mutex_destroy(mutex)
        changed.deallocate()
        mutex.deallocate()
    }

    /// True when ``append(_:)`` would wait.
    var isFull: Bool { locked { events.count >= capacity && !isClosed } }

    /// Appends `event`, waiting for space; false when the queue is closed.
    @discardableResult
    func append(_ event: FrameEvent) -> Bool {
        locked {
            while events.count >= capacity, !isClosed { pthread_cond_wait(changed, mutex) }
            if isClosed { return false }
            events.append(event)
            if events.count == 1 { announce() }
            return true
        }
    }

    /// The next event; `nil` when there is none, which with `waits` means that the queue is closed.
    func next(waits: Bool) -> FrameEvent? {
        locked {
            while waits, events.isEmpty, !isClosed { pthread_cond_wait(changed, mutex) }
            if events.count == capacity { pthread_cond_broadcast(changed) }
            return events.isEmpty ? nil : events.removeFirst()
        }
    }

    /// Takes no more events; those that wait can still be read.
    func close() {
        locked {
            isClosed = true
            announce()
        }
    }

    private func announce() {
        pthread_cond_broadcast(changed)
        var one: UInt64 = 1
        if wakeup >= 0 { _ = write(wakeup, &one, 8) }
    }

    private func locked<Result>(_ body: () -> Result) -> Result {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return body()
    }
}
