/// A queue, first in, first out, that keeps its capacity.
struct FIFO<Element> {
    private var newer: [Element] = []
    /// The oldest is last.
    private var older: [Element] = []

    var isEmpty: Bool { older.isEmpty && newer.isEmpty }

    mutating func append(_ element: Element) { newer.append(element) }

    mutating func popFirst() -> Element? {
        if older.isEmpty {
            swap(&older, &newer)
            older.reverse()
        }
        return older.popLast()
    }
}
