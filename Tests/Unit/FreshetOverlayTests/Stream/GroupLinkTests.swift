import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite("Repair in a group, and its addresses") struct GroupLinkTests {
    private static let ssrc: UInt32 = 0x1020_3040

    @Test("A flood of addresses draws no request away from the source, and is not remembered")
    func addressesAreBounded() throws {
        let media = try #require(PeerAddress("239.255.7.7:5004"))
        var configuration = GroupConfiguration(ssrc: 8, mediaSSRC: Self.ssrc, latency: .seconds(1))
        configuration.feedback = .unicast
        var random = PRNG(seed: 3)
        let control = try #require(PeerAddress("239.255.7.7:5005"))
        var link = GroupLink(configuration, media: media, control: control, random: &random)
        let source = try #require(PeerAddress("10.0.0.1:5005"))
        var context = StageContext(pool: PacketPool(slotCount: 8), random: PRNG(seed: 1))
        let report = ControlDatagram(ssrc: Self.ssrc).bytes
        link.read(report.span.bytes, from: source, isFromSource: true, now: context.now)
        for number in 0..<3 * GroupLink.peerLimit {
            let address = PeerAddress(v4: 0x0A01_0000 + UInt32(number), port: 5000)
            link.read(report.span.bytes, from: address, isFromSource: false, now: context.now)
        }
        for sequence in [1, 3] as [Int64] {
            link.node.note(sequence, isRetransmission: false, byteCount: 1328, now: context.now)
        }
        var requested: [PeerAddress] = []
        for _ in 0..<100 {
            context.now = context.now + .milliseconds(10)
            link.run(context: &context) { _, _, address in requested.append(address) }
        }
        #expect(!requested.isEmpty)
        #expect(requested.allSatisfy { $0 == source })
    }

    @Test func `neighbours share the host's network prefix`() throws {
        let configuration = GroupConfiguration(ssrc: 8, mediaSSRC: Self.ssrc, latency: .seconds(1))
        let group = try #require(PeerAddress("239.255.7.7:5004"))
        var random = PRNG(seed: 3)
        var link = GroupLink(configuration, media: group, control: group, random: &random)
        let senders = ["192.0.2.9:1", "192.0.2.200:1", "192.0.3.1:1"].compactMap { PeerAddress($0) }
        let host = try #require(PeerAddress("192.0.2.1:0"))
        for (bitCounts, near) in [([25], [0]), ([24], [0, 1]), ([22], [0, 1, 2]), ([], [0, 1, 2])] {
            link.prefixes = bitCounts.map { AddressPrefix(host, bitCount: 96 + $0) }
            let found = senders.indices.filter { link.isNear(senders[$0]) }
            #expect(found == near)
        }
    }
}
