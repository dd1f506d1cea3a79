import FreshetCore
import FreshetNet
import FreshetWire
import Testing

@testable import FreshetEngine

@Suite struct HeaderPredictionTests {
    private static let ssrc: UInt32 = 0x1234_5670
    private let parents = (0..<StripeSet.countLimit).map {
        SocketAddress.any(.ipv4, port: 7000 + UInt16($0))
    }

    /// Of `count` stripes, from packet `first` on, which is one of stripe 0.
    private func prediction(stripes count: Int, from first: Int64) -> HeaderPrediction {
        var prediction = HeaderPrediction()
        prediction.reset(ssrc: Self.ssrc)
        for stripe in 0..<count {
            prediction.addStripe(link: 10 + stripe, parent: parents[stripe], next: first + Int64(stripe))
        }
        return prediction
    }

    private func datagram(_ number: Int64, marker: Bool = false) -> [UInt8] {
        var datagram = [UInt8](repeating: 0x47, count: 200)
        datagram.withUnsafeMutableBytes {
            var bytes = MutableRawSpan(_unsafeBytes: $0)
            let low = UInt16(truncatingIfNeeded: number)
            RTPHeader(marker: marker, sequenceNumber: low, timestamp: 7, ssrc: Self.ssrc).write(into: &bytes)
        }
        return datagram
    }

    private func number(
        of datagram: [UInt8], from stripe: Int = 0, by prediction: inout HeaderPrediction
    ) -> Int64? {
        let match = prediction.match(datagram.span.bytes, from: parents[stripe])
        #expect(match == nil || match?.stripe == stripe)
        return match?.sequence
    }

    @Test(arguments: [1, 3, StripeSet.countLimit])
    func `packets in order are predicted once each, across the wrap of the wire's numbers`(_ count: Int) {
        let first: Int64 = 65_424
        var prediction = prediction(stripes: count, from: first)
        for next in first..<first + 300 {
            let stripe = Int(next - first) % count
            let bytes = datagram(next, marker: next % 7 == 0)
            #expect(number(of: bytes, from: stripe, by: &prediction) == next)
            #expect(number(of: bytes, from: stripe, by: &prediction) == nil)
            #expect(prediction.link(of: stripe) == 10 + stripe)
        }
        #expect(prediction.matchCount == 300)
    }

    @Test func `one stripe may be ahead of another, and each has its own parent`() {
        var prediction = prediction(stripes: 2, from: 100)
        #expect(number(of: datagram(101), from: 1, by: &prediction) == 101)
        #expect(number(of: datagram(103), from: 1, by: &prediction) == 103)
        #expect(number(of: datagram(100), from: 1, by: &prediction) == nil)
        #expect(number(of: datagram(102), from: 0, by: &prediction) == nil)
        #expect(number(of: datagram(100), from: 0, by: &prediction) == 100)
    }

    @Test func `no bit of a header may differ but the marker and the timestamp's`() {
        for bit in 0..<8 * RTPHeader.fixedByteCount {
            var prediction = prediction(stripes: 1, from: 100)
            var bytes = datagram(100)
            bytes[bit / 8] ^= 0x80 >> UInt8(bit % 8)
            let isFree = bit == 8 || (32..<64).contains(bit)
            #expect((number(of: bytes, by: &prediction) != nil) == isFree, "bit \(bit)")
        }
    }

    @Test func `a header without payload is not predicted, and nothing is after a reset`() {
        var prediction = prediction(stripes: 1, from: 100)
        for count in 0...RTPHeader.fixedByteCount {
            #expect(number(of: Array(datagram(100).prefix(count)), by: &prediction) == nil)
        }
        prediction.reset(ssrc: Self.ssrc)
        #expect(number(of: datagram(100), by: &prediction) == nil)
    }
}
