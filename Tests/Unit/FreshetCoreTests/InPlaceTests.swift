import FreshetCore
import Testing

/// Kilobytes that are asked where they stand.
private struct Large: ~Copyable {
    private var words = InlineArray<256, UInt64>(repeating: 7)
    private let inPlace = InPlace()

    /// Where the value stands for who reads it.
    @inline(never)
    func place() -> UInt { withUnsafePointer(to: inPlace) { UInt(bitPattern: $0) } }
}

private final class Holder {
    var large: Large? = Large()

    /// The same place each time, whatever stands on the stack.
    @inline(never)
    func places(_ depth: Int) -> Set<UInt> {
        var found: Set<UInt> = [large?.place() ?? 0]
        if depth > 0 { found.formUnion(places(depth - 1)) }
        return found
    }
}

@Suite("In place")
struct InPlaceTests {
    @Test("a large value behind a pointer is read where it lies")
    func pointer() {
        let memory = UnsafeMutablePointer<Large>.allocate(capacity: 1)
        memory.initialize(to: Large())
        defer {
            memory.deinitialize(count: 1)
            memory.deallocate()
        }
        let start = UInt(bitPattern: memory)
        #expect((start..<start + UInt(MemoryLayout<Large>.size)).contains(memory.pointee.place()))
    }

    @Test("and so is one in an object's optional")
    func object() {
        let holder = Holder()
        let places = holder.places(8)
        #expect(places.count == 1 && !places.contains(0))
    }
}
