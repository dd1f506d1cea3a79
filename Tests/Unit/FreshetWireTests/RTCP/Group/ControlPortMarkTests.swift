import FreshetWire
import Testing

@Suite struct ControlPortMarkTests {
    @Test func layout() {
        let layout = Wire(hex: "90CC0003 00000007 46525332 01000000")
        let mark = ControlPortMark(senderSSRC: 7)
        #expect(Wire.compound { $0.write(mark) } == layout)
        #expect(layout.firstPacket { ControlPortMark($0) } == mark)
    }

    @Test func flags() {
        let layout = Wire(hex: "90CC0003 00000007 46525332 01030000")
        var mark = ControlPortMark(senderSSRC: 7)
        (mark.wantsConfirmation, mark.wantsHalves) = (true, true)
        #expect(Wire.compound { $0.write(mark) } == layout)
        #expect(layout.firstPacket { ControlPortMark($0) } == mark)
    }

    @Test(arguments: [
        "90CC0003 00000007 46525332 02000000", "90CC0003 00000007 46525348 01000000",
        "90CC0002 00000007 46525332",
    ])
    func anotherVersionNameOrLengthIsNoMark(hex: String) {
        #expect(Wire(hex: hex).firstPacket { ControlPortMark($0) } == nil)
    }
}
