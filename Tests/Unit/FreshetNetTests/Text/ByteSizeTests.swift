import FreshetCore
import FreshetNet
import Testing

@Suite struct ByteSizeTests {
    @Test(
        arguments: [
            ("1024", 1024), ("500MB", 500_000_000), ("1.5 gb", 1_500_000_000), ("4GiB", 4 << 30),
            ("2T", 2_000_000_000_000),
            ("0", nil), ("MB", nil), ("-1", nil), ("5 Mbit", nil), ("1e30", nil), ("99999999TB", nil),
        ] as [(String, Int?)])
    func `sizes are read as people write them`(text: String, count: Int?) {
        #expect((try? ByteSize.read(text, name: "size")) == count)
    }
}
