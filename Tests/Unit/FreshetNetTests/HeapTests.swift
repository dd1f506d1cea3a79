import FreshetNet
import Testing

@Suite struct HeapTests {
    @Test func `a block is counted while it is there`() throws {
        // Never touched, so it costs nothing; and large beside what other tests take and give back meanwhile.
        let byteCount = 1 << 30
        try persist {
            let block = UnsafeMutableRawPointer.allocate(byteCount: byteCount, alignment: 8)
            let with = Heap.byteCount
            block.deallocate()
            return abs(with - Heap.byteCount - byteCount) < byteCount / 100
        }
    }
}
