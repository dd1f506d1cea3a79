import FreshetCore
import Testing

@Suite struct DeprecatedTests {
    @available(*, deprecated)
    @Test func lentBytesAreThePackets() throws {
        let pool = PacketPool(slotCount: 1)
        guard var packet = pool.allocate() else { throw StageError.failure("no slot") }
        ([1, 2, 3] as [UInt8]).withUnsafeBytes { packet.unsafeLend($0) }
        packet.prepend(byteCount: 1) { $0.storeBytes(of: 9, as: UInt8.self) }
        let (pieces, isLent) = (packet.unsafePieces, packet.hasLentBytes)
        #expect(Array(pieces.own) + Array(pieces.lent) == [9, 1, 2, 3] && !isLent)
        _ = consume packet
        #expect(pool.usedCount == 0)
    }

    @available(*, deprecated)
    @Test func aPoolKeepsAnOwnerAsLongAsItLives() {
        final class Owner {}
        var pool: PacketPool? = PacketPool(slotCount: 1)
        weak var kept: Owner?
        do {
            let owner = Owner()
            pool?.keep(owner)
            kept = owner
        }
        #expect(kept != nil)
        pool = nil
        #expect(kept == nil)
    }

    @available(*, deprecated)
    @Test func theStallTrackerHasItsFormerName() {
        var tracker = Standstills(stride: 2)
        tracker.noteCall(at: .zero + .seconds(2), due: .zero + .seconds(1))
        #expect(tracker.span(since: .zero) == .seconds(1))
    }
}
