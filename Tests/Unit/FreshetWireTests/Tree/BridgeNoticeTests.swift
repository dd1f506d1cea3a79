import FreshetCore
import FreshetWire
import Testing

@Suite struct BridgeNoticeTests {
    private let layout = Wire(hex: "92CC0006 10203040 46525332 01 01 0000 00000007 00000000 000000F2")

    @Test("A notice has the documented layout, and a depth beyond 15 is cut")
    func vector() {
        var notice = BridgeNotice(ssrc: 0x1020_3040, state: .claiming, member: MemberID(7))
        notice[depthIn: 0] = 2
        notice[depthIn: 1] = 16
        #expect(Wire.compound { notice.write(into: &$0) } == layout)
        #expect(layout.read { BridgeNotice(in: $0) } == notice && notice.rank == 17)
    }

    @Test("Whatever is read from a damaged notice is written and read again unchanged")
    func mutations() {
        var random = PRNG(seed: 1)
        let notices = (0..<2000).compactMap { _ in layout.mutated(&random).read { BridgeNotice(in: $0) } }
        #expect(notices.count > 100)
        for notice in notices {
            #expect(Wire.compound { notice.write(into: &$0) }.read { BridgeNotice(in: $0) } == notice)
        }
    }
}
