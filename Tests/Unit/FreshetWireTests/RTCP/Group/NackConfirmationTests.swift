import FreshetWire
import Testing

@Suite struct NackConfirmationTests {
    @Test func layout() {
        let layout = Wire(hex: "93CC0005 00000002 46525332 01000000 00000007 00050003")
        let confirmation = NackConfirmation(mediaSSRC: 2, requesterSSRC: 7)
        let entries = [NACKEntry(packetID: 5, lostMask: 3)]
        #expect(Wire.compound { confirmation.write(entries: entries.span, to: &$0) } == layout)
        #expect(layout.firstPacket { NackConfirmation($0) } == confirmation)
        #expect(layout.firstPacket { $0.noticeEntry(at: 0) } == entries[0])
        #expect(Wire(hex: "93CC0003 00000002 46525332 01000000").firstPacket { NackConfirmation($0) } == nil)
    }
}
