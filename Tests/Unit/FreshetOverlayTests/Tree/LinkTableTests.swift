import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct LinkTableTests: PartSuite {
    @Test(arguments: [2, 9] as [UInt32])
    func `a link keeps the address that answers, and its number is reused`(answering: UInt32) {
        var links = LinkTable()
        var outbox = TreeOutbox()
        let link = links.open(to: Self.address(2), MemberID(2), &outbox)
        links.addPrivateAddress(Self.address(9), to: link)
        func known() -> [UInt32] { [2, 9].filter { links.link(to: Self.address($0)) == link } }
        #expect(known() == [2, 9])
        links.confirm(Self.address(answering), of: link, &outbox)
        #expect(known() == [answering] && links[link]?.address == Self.address(answering))
        links.closeIfIdle(link, &outbox)
        #expect(known() == [] && links.count == 0)
        #expect(links.open(to: Self.address(3), MemberID(3), &outbox) == link)
    }
}
