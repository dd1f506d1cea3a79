import FreshetCore
import Testing

@Suite("Square root")
struct SquareRootTests {
    @Test("of a square, and of its neighbours, all over the range")
    func neighbours() {
        // A double has 53 bits: from 94,906,266 on not every square is one.
        var roots: [UInt64] = [1, 2, 3, 94_906_265, 94_906_266, 94_906_267, 3_037_000_499, 4_294_967_295]
        var random = PRNG(seed: 1)
        for _ in 0..<10_000 { roots.append(1 + random.next() >> (32 + random.below(32))) }
        for root in roots where root > 0 && root <= 4_294_967_295 {
            #expect((root * root).squareRoot == root)
            #expect((root * root - 1).squareRoot == root - 1)
            #expect((root * root + 1).squareRoot == root)
        }
    }

    @Test("of the smallest and the largest")
    func ends() {
        #expect(UInt64(0).squareRoot == 0)
        #expect(UInt64.max.squareRoot == 4_294_967_295)
    }
}
