import FreshetCore
import FreshetNet
import FreshetWire
import Testing

@testable import FreshetEngine

/// Where NACKs go.
extension NodeDriverTests {
    /// True when `hand` has been sent a NACK.
    private func isAsked(
        _ hand: borrowing Hand, _ reader: inout DatagramReader, _ pool: PacketPool
    ) throws -> Bool {
        while try reader.receive(hand.socket, limit: 8, pool: pool).get() > 0 {
            while let packet = reader.next(pool: pool) {
                guard var packets = CompoundPacket(parsing: packet.bytes) else { continue }
                while let part = packets.next() {
                    if RetransmissionRequest(part) != nil { return true }
                }
            }
        }
        return false
    }

    @Test func `requests go to who reports as the source, whoever else speaks on its host`() throws {
        let (bench, port) = try loopback(scheme: "rist")
        let hand = try Hand("127.0.0.1", port)
        let stray = try Hand("127.0.0.1", port + 1)
        hand.send(rtp(1))
        try bench.run(untilSeen: 1)
        hand.tell(ControlDatagram(ssrc: 2))
        let pool = PacketPool(slotCount: 64)
        var reader = DatagramReader(capacity: 8)
        try bench.run { try reader.receive(hand.socket, limit: 8, pool: pool).get() > 0 }
        while reader.next(pool: pool) != nil {}
        #expect(bench.count(.requestsOut) == 0, "a report is no request")
        stray.send([0])
        stray.send(ControlDatagram(ssrc: 4).bytes)
        for _ in 0..<20 { try bench.turn() }
        hand.send(rtp(3))
        try bench.run { try isAsked(hand, &reader, pool) }
        #expect(bench.count(.requestsOut) > 0)
    }
}
