import FreshetCore
import FreshetStages
import FreshetWire
import Testing

struct DepacketizeStageStrideTests {
    private func packet(_ number: Int) -> [UInt8] {
        [0x47] + Array(repeating: UInt8(0x80 + number), count: 187)
    }

    private func wire(_ numbers: Range<Int>, _ stride: TSStride) -> [UInt8] {
        let extra = [UInt8](repeating: 1, count: stride.rawValue - 188)
        return numbers.flatMap { stride == .timestamped ? extra + packet($0) : packet($0) + extra }
    }

    @Test("Packets of 192 and 204 bytes in RTP are stripped to 188", arguments: TSStride.allCases)
    func depacketize(stride: TSStride) throws {
        let bench = try StageBench(DepacketizeStage(), slots: 4, slotByteCount: 2048)
        var left: [UInt8] = []
        bench.sink = { packet, _ in left += packet.unsafeBytes }
        for start in [0, 7] {
            let bytes = [0x80, 33] + [UInt8](repeating: 0, count: 10) + wire(start..<start + 7, stride)
            try bench.give(at: milliseconds(1)) { packet in
                packet.append(bytes.span.bytes)
                packet.info.flags = .hasSequence
                packet.info.headerByteCount = 12
            }
        }
        #expect(left == wire(0..<14, .plain))
    }
}
