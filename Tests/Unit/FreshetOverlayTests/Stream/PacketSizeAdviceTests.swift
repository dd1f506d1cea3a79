import FreshetOverlay
import Testing

@Suite struct PacketSizeAdviceTests {
    /// A plain, a signed and an encrypted stream.
    @Test(arguments: [(1328, 6), (1236, 5), (1252, 5)], [true, false])
    func `the advice leaves space for FEC at the least MTU`(
        stream: (byteCount: Int, count: Int), isIPv4: Bool
    ) {
        #expect(PacketSizeAdvice.count(insteadOf: stream.byteCount, isIPv4: isIPv4) == stream.count)
    }

    @Test func `a stream of unknown kind gets both figures where they differ`() {
        #expect(
            PacketSizeAdvice.option(fitting: 1280, insteadOf: nil, isIPv4: true)
                == "--ts-packets 6 (5 for a signed stream)")
        #expect(PacketSizeAdvice.option(fitting: 1340, insteadOf: nil, isIPv4: true) == "--ts-packets 6")
    }
}
