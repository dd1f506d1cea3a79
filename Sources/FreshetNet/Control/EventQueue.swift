/// Events for another thread, whose `wakeup` is readable while any wait. Its owner keeps it behind a lock.
struct EventQueue<Event> {
    private let wakeup: Wakeup
    private var events = FIFO<Event>()

    init(_ wakeup: Wakeup) { self.wakeup = wakeup }

    mutating func append(_ event: Event) {
        if events.isEmpty { wakeup.signal() }
        events.append(event)
    }

    mutating func popFirst() -> Event? {
        let event = events.popFirst()
        if event == nil { wakeup.drain() }
        return event
    }
}
