import FreshetThreads
import Glibc

/// A bounded queue of events from one thread to another.
final class FrameQueue: @unchecked Sendable {
    // Safe to share: every access to the state below is made with the condition locked.
    private let condition = Condition()
    private let capacity: Int
    private let wakeup: Int32
    private var events: [FrameEvent] = []
    private var isClosed = false

    /// A queue of up to `capacity` events. `wakeup` is an event descriptor to signal when an empty queue gets an event or
    /// is closed; -1 for none.
    init(capacity: Int, wakeup: Int32 = -1) {
        self.capacity = capacity
        self.wakeup = wakeup
    }

    /// True when ``append(_:)`` would wait.
    var isFull: Bool { condition.withLock { events.count >= capacity && !isClosed } }

    /// Appends `event`, waiting for space; false when the queue is closed.
    @discardableResult
    func append(_ event: FrameEvent) -> Bool {
        condition.withLock {
            condition.wait { events.count < capacity || isClosed }
            if isClosed { return false }
            events.append(event)
            if events.count == 1 { announce() }
            return true
        }
    }

    /// The next event; `nil` when there is none, which with `waits` means that the queue is closed.
    func next(waits: Bool) -> FrameEvent? {
        condition.withLock {
            if waits { condition.wait { !events.isEmpty || isClosed } }
            if events.count == capacity { condition.broadcast() }
            return events.isEmpty ? nil : events.removeFirst()
        }
    }

    /// Takes no more events; those that wait can still be read.
    func close() {
        condition.withLock {
            isClosed = true
            announce()
        }
    }

    private func announce() {
        condition.broadcast()
        var one: UInt64 = 1
        if wakeup >= 0 { _ = write(wakeup, &one, 8) }
    }
}

/// Reads a ``FrameQueue`` until it is closed.
final class QueueReader: FrameReader {
    private let queue: FrameQueue
    init(_ queue: FrameQueue) { self.queue = queue }
    override func next() -> FrameEvent? { queue.next(waits: true) }
}

/// Writes to a ``FrameQueue``, and closes it at the end.
final class QueueWriter: FrameWriter {
    private let queue: FrameQueue
    init(_ queue: FrameQueue) { self.queue = queue }
    override func take(_ event: FrameEvent) -> Bool { queue.append(event) }
    override func finish() { queue.close() }
}
