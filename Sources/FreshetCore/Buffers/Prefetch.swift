public import CPrefetch

/// Has memory brought into the processor's caches before it is needed. Nothing is read, waited for or changed, so any
/// address will do.
///
/// For loops that call thousands of values in an order that is known a little ahead. A cache line that has left the caches
/// takes 150 ns when it is waited for, and under 10 when it is asked for among others.
public enum Prefetch {
    /// Bytes that come at once.
    @inlinable static var lineByteCount: Int { 64 }

    /// Asks for `byteCount` bytes from `start` on.
    @inlinable @inline(__always)
    public static func bytes(at start: UnsafeRawPointer, byteCount: Int) {
        for index in 0..<(byteCount &+ lineByteCount &- 1) / lineByteCount {
            cprefetch_line(start + index &* lineByteCount)
        }
        cprefetch_line(start + (byteCount &- 1))
    }

    /// Asks for the value at `pointer`, or for its first `byteCount` bytes.
    @inlinable @inline(__always)
    public static func value<Value: ~Copyable>(at pointer: UnsafeMutablePointer<Value>, byteCount: Int = .max)
    {
        bytes(at: UnsafeRawPointer(pointer), byteCount: min(byteCount, MemoryLayout<Value>.size))
    }
}

/// Where an array keeps its elements, to have them fetched (``Prefetch``). Unlike the array it holds no reference, whose
/// counting would wait for the very memory that is asked for.
@safe public struct ArrayPlace<Element> {
    @usableFromInline let storage: UnsafeRawPointer
    @inlinable var elements: UnsafeRawPointer { storage + 4 * MemoryLayout<Int>.size }

    /// The place of `array`, which is a reference to four words and the elements.
    @inlinable @inline(__always)
    public init(_ array: [Element]) { storage = unsafeBitCast(array, to: UnsafeRawPointer.self) }

    /// Asks for the count, and for `byteCount` bytes from the element at `index` on.
    @inlinable @inline(__always)
    public func prefetch(from index: Int = 0, byteCount: Int = MemoryLayout<Element>.size) {
        cprefetch_line(storage)
        Prefetch.bytes(at: elements + index &* MemoryLayout<Element>.stride, byteCount: byteCount)
    }
}

extension Packet {
    /// Asks for what is known of the packet, and for the first bytes of its slot (``Prefetch``).
    @inlinable @inline(__always)
    public func prefetch() { Prefetch.bytes(at: slot, byteCount: PacketPool.headerByteCount + 64) }
}

extension FixedSlots where Element: ~Copyable {
    /// Prefetches the element at `index` (``Prefetch``).
    @inlinable @inline(__always)
    public func prefetch(_ index: Int) { Prefetch.value(at: storage + index) }
}

extension FixedRing where Element: ~Copyable {
    /// Asks for the first `byteCount` bytes of the element `offset` positions behind the front (``Prefetch``).
    @inlinable @inline(__always)
    public func prefetch(_ offset: Int, byteCount: Int) {
        Prefetch.value(at: storage + wrapped(head &+ offset), byteCount: byteCount)
    }
}
