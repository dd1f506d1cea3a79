import FreshetCore
import Testing

@Suite struct TSPacketViewTests {
    private let pool = PacketPool(slotCount: 2)

    private func ts(_ pid: Int, control: UInt8 = 0x10, fill: UInt8 = 0) -> [UInt8] {
        [0x47, UInt8(pid >> 8), UInt8(pid & 255), control] + Array(repeating: fill, count: 184)
    }

    private func packet(_ bytes: [UInt8], headerByteCount: UInt16 = 0) -> Packet {
        guard var packet = pool.allocate() else { preconditionFailure("the pool is empty") }
        packet.append(bytes.span.bytes)
        packet.info.headerByteCount = headerByteCount
        return packet
    }

    @Test func `a filter drops and changes TS packets, and keeps the header and all other bytes`() {
        let header = [UInt8](repeating: 0x80, count: 12)
        let damaged = [0] + ts(2).dropFirst()
        var filtered = packet(header + ts(2) + ts(0x5001) + damaged + ts(2) + [0x47, 0], headerByteCount: 12)
        filtered.filterTSPackets { view in
            guard view.pid == 0x1001 else { return false }
            view.pid = 0x1234
            view.continuityCounter = 0x15
            return view.startsPayloadUnit
        }
        let bytes = Array(filtered.unsafeBytes)
        #expect(bytes == header + ts(0x5234, control: 0x15) + damaged + [0x47, 0])
    }

    @Test func `the payload follows the adaptation field, whatever length that claims`() {
        let bytes =
            ts(1) + ts(1, control: 0x30, fill: 7) + ts(1, control: 0x20) + ts(1, control: 0x30, fill: 255)
        var ranges: [Range<Int>] = []
        packet(bytes).forEachTSPacket { ranges.append($0.payloadRange) }
        #expect(ranges == [4..<188, 12..<188, 188..<188, 188..<188])
    }

    @Test func `a shared packet is copied for writing, and waits while the pool is empty`() {
        var context = StageContext(pool: pool, random: PRNG(seed: 1))
        var input = PacketBatch(capacity: 1)
        let original = packet(ts(1))
        original.info.epoch = 7
        input.append(original.share())
        var last = pool.allocate()
        let wasRefused = context.takeWritable(from: &input) == nil
        let waitingCount = input.count
        #expect(wasRefused && waitingCount == 1)
        _ = last.take()
        guard var copy = context.takeWritable(from: &input) else {
            Issue.record("the packet was not copied")
            return
        }
        copy.filterTSPackets { _ in false }
        let found = [Int(copy.info.epoch), copy.byteCount, original.byteCount, input.count]
        #expect(found == [7, 0, 188, 0])
    }
}
