internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// What comes next on each stripe while all is well: from its parent, the packet behind the last, with a plain header.
///
/// Such a packet is new and the stream's own whatever else a member knows, so it can be forwarded before it is noted. TCP
/// has its fast path by the same test (RFC 7323 §5.6, after Jacobson).
struct HeaderPrediction {
    private struct Stripe {
        var link = -1
        var parent: SocketAddress?
        var next: Int64 = 0
    }

    /// How many packets were as predicted.
    private(set) var matchCount = 0
    private var ssrc: UInt32 = 0
    private var count = 0
    /// As many as ``StripeSet/countLimit``; in place, since another page would have to be fetched after each sleep.
    private var stripes = InlineArray<16, Stripe>(repeating: Stripe())

    /// Predicts nothing until the stripes of the stream `ssrc` are added.
    mutating func reset(ssrc: UInt32) {
        count = 0
        self.ssrc = ssrc
    }

    /// Adds the next stripe, of which packet `next` is to come from `parent`, by `link`. All are added, or none.
    mutating func addStripe(link: Int, parent: SocketAddress, next: Int64) {
        stripes[count] = Stripe(link: link, parent: parent, next: next)
        count += 1
    }

    /// Stripe and number of `datagram` when it is as predicted, and then its successor is; `nil` for any other.
    @inline(__always)
    mutating func match(_ datagram: RawSpan, from sender: SocketAddress) -> (stripe: Int, sequence: Int64)? {
        guard datagram.byteCount > RTPHeader.fixedByteCount, datagram.uint32(at: 8) == ssrc else {
            return nil
        }
        let word = datagram.uint32(at: 0) & ~HeaderPrediction.markerBit
        for index in 0..<count where word == HeaderPrediction.firstWord(stripes[index].next) {
            guard stripes[index].parent == sender else { return nil }
            let sequence = stripes[index].next
            stripes[index].next = sequence &+ Int64(count)
            matchCount &+= 1
            return (index, sequence)
        }
        return nil
    }

    /// The link that `stripe` comes by.
    func link(of stripe: Int) -> Int { stripes[stripe].link }

    @inline(__always) private static var markerBit: UInt32 { 0x80_0000 }

    /// Version 2, no padding, extension or contributing source, MPEG-TS, and the number (RFC 3550 §5.1).
    @inline(__always)
    private static func firstWord(_ sequence: Int64) -> UInt32 {
        0x8000_0000 | UInt32(RTPHeader.transportStreamPayloadType) << 16
            | UInt32(UInt16(truncatingIfNeeded: sequence))
    }
}
