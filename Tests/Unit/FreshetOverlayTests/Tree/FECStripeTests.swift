import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite("The parity stripe", .serialized) struct FECStripeTests {
    private let pool = PacketPool(slotCount: 256)
    private static let ssrc: UInt32 = 0x1234_5670

    private func media(_ number: Int64) throws -> Packet {
        guard var packet = pool.allocate() else { throw NotInTime() }
        let length = 200 + Int(number % 7) * 30
        packet.append(byteCount: 12 + length) { bytes in
            RTPHeader(
                sequenceNumber: UInt16(truncatingIfNeeded: number),
                timestamp: UInt32(truncatingIfNeeded: number),
                ssrc: FECStripeTests.ssrc
            ).write(into: &bytes)
            for place in 12..<12 + length {
                bytes.write(UInt8(truncatingIfNeeded: Int(number) &* 31 &+ place), at: place)
            }
        }
        packet.info.extendedSequence = number
        packet.info.ssrc = FECStripeTests.ssrc
        packet.info.headerByteCount = 12
        packet.info.flags = .hasSequence
        return packet
    }

    private func text(_ packet: borrowing Packet) -> [UInt8] {
        let bytes = packet.bytes
        return (0..<bytes.byteCount).map { bytes.uint8(at: $0) }
    }

    @Test(
        "whichever stripe is lost comes back whole, and nothing from before the first packet",
        arguments: 0..<4)
    func recovery(lost: Int) throws {
        let source = FECStripe(stripeCount: 4, isSource: true)
        let viewer = FECStripe(stripeCount: 4, isSource: false)
        var found: [Int64] = []
        for number: Int64 in 70_001..<70_081 {
            let packet = try media(number)
            source.note(packet)
            if Int(number % 4) != lost { viewer.note(packet) }
            guard let repairSymbol = source.repairSymbol(after: packet, pool: pool) else { continue }
            #expect(number % 4 == 3)
            let first = viewer.first(in: repairSymbol, ssrc: FECStripeTests.ssrc, near: number)
            #expect(first == number - 3)
            viewer.take(repairSymbol)
            while let back = viewer.next(pool: pool) {
                let info = back.info
                let texts = (text(back), text(try media(info.extendedSequence)))
                #expect(texts.0 == texts.1)
                #expect(info.flags.contains(.isFromParity))
                found.append(info.extendedSequence)
            }
        }
        // The source has no sum of the first three packets: one is missing before them.
        let wanted = (70_004..<70_080).filter { Int($0 % 4) == lost }.map { Int64($0) }
        #expect(found == wanted)
    }

    @Test("repair symbols of other streams, of other groups and of no form are none")
    func foreign() throws {
        let source = FECStripe(stripeCount: 4, isSource: true)
        let viewer = FECStripe(stripeCount: 2, isSource: false)
        let same = FECStripe(stripeCount: 4, isSource: false)
        for number: Int64 in 4..<8 { source.note(try media(number)) }
        guard let repairSymbol = source.repairSymbol(after: try media(7), pool: pool) else {
            throw NotInTime()
        }
        let ssrc = FECStripeTests.ssrc
        let firsts = [
            same.first(in: repairSymbol, ssrc: ssrc, near: 7), same.first(in: repairSymbol, ssrc: 9, near: 7),
            viewer.first(in: repairSymbol, ssrc: ssrc, near: 7),
            same.first(in: try media(1), ssrc: ssrc, near: 7),
        ]
        #expect(firsts == [4, nil, nil, nil])
        // A stream that is said to be elsewhere, as far away as numbers go.
        for highest in [300, -300, .max, .min, .min + 4] as [Int64] {
            let first = same.first(in: repairSymbol, ssrc: ssrc, near: highest)
            #expect(first == nil)
        }
        var random = PRNG(seed: 4)
        for _ in 0..<5_000 {
            guard var noise = pool.allocate() else { throw NotInTime() }
            let count = Int(random.below(100))
            noise.append(byteCount: count) { bytes in
                for place in 0..<count { bytes.write(UInt8(truncatingIfNeeded: random.next()), at: place) }
            }
            if same.first(in: noise, ssrc: ssrc, near: 7) != nil { same.take(noise) }
        }
        if same.next(pool: pool) != nil { Issue.record("noise gave a packet") }
    }
}
