import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct RepairSymbolEncoderTests {
    private let pool = PacketPool(slotCount: 2_048, slotByteCount: 400, headroomByteCount: 16)

    /// The packets `numbers`, as a sender keeps them.
    private func history(_ numbers: ClosedRange<Int64>) throws -> RepairHistory {
        var history = RepairHistory(capacity: 2_048, duration: .seconds(60))
        for sequence in numbers {
            guard var packet = pool.allocate() else { throw NoSpace() }
            packet.append(byteCount: 200) { bytes in
                RTPHeader.write(
                    sequenceNumber: UInt16(truncatingIfNeeded: sequence), timestamp: 0,
                    ssrc: RepairBench.ssrc, into: &bytes)
            }
            packet.info.flags = .hasSequence
            packet.info.ssrc = RepairBench.ssrc
            packet.info.extendedSequence = sequence
            history.note(packet, sequence: sequence, now: RepairBench.instant(0))
        }
        return history
    }

    private struct NoSpace: Error {}

    /// How many packets the sum over `window` says that it is of; `nil` when there is none.
    private func write(
        _ window: ClosedRange<Int64>, _ maker: inout RepairSymbolEncoder,
        from history: borrowing RepairHistory
    ) throws -> Int? {
        guard var packet = pool.allocate() else { throw NoSpace() }
        guard maker.write(window, from: history, into: &packet) else { return nil }
        let bytes = packet.bytes.extracting(droppingFirst: RTPHeader.fixedByteCount)
        let header = RLCRepairHeader(parsing: bytes)
        #expect(header?.first == window.lowerBound && header?.ssrc == RepairBench.ssrc)
        return header?.count
    }

    @Test func `each peer's window is served, wherever those before it were`() throws {
        var history = try history(0...1_999)
        var maker = RepairSymbolEncoder(packetByteCount: 200, ssrc: 3, firstNumber: 0)
        for window: ClosedRange<Int64> in [140...140, 100...150, 1_800...1_999, 90...345, 1_900...1_901] {
            let count = try write(window, &maker, from: history)
            #expect(count == window.count)
        }
        history.removeAll()
    }

    @Test func `a window with a packet that is not kept gives nothing`() throws {
        var history = try history(100...199)
        var maker = RepairSymbolEncoder(packetByteCount: 200, ssrc: 3, firstNumber: 0)
        let beyond = try write(95...110, &maker, from: history)
        let within = try write(100...110, &maker, from: history)
        #expect(beyond == nil && within == 11)
        history.removeAll()
    }
}
