/// A fixed table of slots, each empty or holding one move-only element; for buffers indexed by sequence number. A slot uses
/// memory only once it has been filled.
public struct FixedSlots<Element: ~Copyable>: ~Copyable {
    @usableFromInline let storage: UnsafeMutablePointer<Element>
    /// One bit for each slot, set while it holds an element.
    @usableFromInline let filled: UnsafeMutablePointer<UInt64>
    /// How many slots there are.
    public let capacity: Int

    /// A table of `capacity` empty slots.
    @inlinable public init(capacity: Int) {
        precondition(capacity > 0)
        self.capacity = capacity
        storage = .allocate(capacity: capacity)
        filled = .allocate(capacity: (capacity + 63) / 64)
        filled.initialize(repeating: 0, count: (capacity + 63) / 64)
    }

    @inlinable deinit {
        for index in 0..<capacity where !isEmpty(index) { (storage + index).deinitialize(count: 1) }
        storage.deallocate()
        filled.deallocate()
    }

    /// True when slot `index` is empty.
    @inlinable public func isEmpty(_ index: Int) -> Bool {
        precondition(index >= 0 && index < capacity)
        return filled[index &>> 6] & 1 &<< UInt64(index & 63) == 0
    }

    /// Puts `element` at slot `index`; what was there is dropped.
    @inlinable public mutating func put(_ element: consuming Element, at index: Int) {
        if !isEmpty(index) { (storage + index).deinitialize(count: 1) }
        (storage + index).initialize(to: element)
        filled[index &>> 6] |= 1 &<< UInt64(index & 63)
    }

    /// Empties slot `index` and gives what was there.
    @inlinable public mutating func take(_ index: Int) -> Element? {
        if isEmpty(index) { return nil }
        filled[index &>> 6] &= ~(1 &<< UInt64(index & 63))
        return (storage + index).move()
    }

    /// Looks at the element at slot `index`; `nil` when it is empty.
    @inlinable public func withElement<Result>(_ index: Int, _ body: (borrowing Element) -> Result) -> Result?
    {
        isEmpty(index) ? nil : body((storage + index).pointee)
    }
}
