import FreshetCore
import FreshetWire
import Testing

struct TSStrideTests {
    private func packet(_ number: Int) -> [UInt8] {
        [0x47] + Array(repeating: UInt8(0x80 + number), count: 187)
    }

    private func wire(_ numbers: Range<Int>, _ stride: TSStride) -> [UInt8] {
        let extra = [UInt8](repeating: 1, count: stride.rawValue - 188)
        return numbers.flatMap { stride == .timestamped ? extra + packet($0) : packet($0) + extra }
    }

    @Test(
        "Each stride is recognised, whole or cut, and not behind an RTP header", arguments: TSStride.allCases)
    func recognition(stride: TSStride) {
        let (one, many) = (wire(0..<1, stride), wire(0..<10, stride))
        let (cut, wrapped) = (Array(many[50..<1522]), [UInt8](repeating: 0x80, count: 12) + many)
        let found = [one, many, cut, wrapped].map { TSStride(ofRaw: $0.span.bytes) }
        #expect(found == [stride, stride, stride, nil])
    }

    @Test(
        "The 188 bytes inside are left, however the stream is cut", arguments: TSStride.allCases,
        [1472, 1344, 7])
    func stripping(stride: TSStride, size: Int) {
        let (pool, bytes) = (PacketPool(slotCount: 1), wire(0..<40, stride))
        var stripper = TSStripper(stride)
        var left: [UInt8] = []
        for start in Swift.stride(from: 0, to: bytes.count, by: size) {
            guard var datagram = pool.allocate() else { break }
            datagram.append(bytes.span.bytes.extracting(start..<min(bytes.count, start + size)))
            stripper.strip(&datagram)
            left += datagram.unsafeBytes
        }
        #expect(left == wire(0..<40, .plain))
    }
}
