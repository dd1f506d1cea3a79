import FreshetThreads
import Testing

@testable import FreshetMedia

struct CodecThreadsTests {
    @Test(arguments: [(64, nil, 0), (4, 8, 0), (4, 4, 0), (64, 2, 2), (64, 32, 16)] as [(Int, Int?, Int32)])
    func `a codec is told its threads only where a quota limits them`(
        affinity: Int, quota: Int?, count: Int32
    ) {
        #expect(CodecThreads.count(for: Processors(affinityCount: affinity, quota: quota)) == count)
    }
}
