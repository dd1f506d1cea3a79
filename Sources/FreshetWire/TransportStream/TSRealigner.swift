public import FreshetCore

/// Puts together the packets of a raw transport stream that cross the borders of its datagrams.
///
/// To some senders a stream is bytes, and a datagram has as many of them as it can hold: FFmpeg's have up to 1472
/// unless it is told a `pkt_size`. The packets that end in such a datagram are copied to one of their own; what
/// begins in it waits for the next. A datagram of whole packets, the usual case, passes as it is.
///
/// A lost datagram takes with it the packets that it had a part of, and no others: the next one shows that packets no
/// longer begin where they must, and they are looked for again (see `TSFramer`). Bytes that are in no packet are dropped;
/// each datagram that has such counts as `malformed`.
public struct TSRealigner: ~Copyable {
    private var framer = TSFramer()
    /// Empty; packets are copied to it, and the datagram that they were copied from takes its place.
    private var spare: Packet?

    /// A realigner at the beginning of a stream, or anywhere in it.
    public init() {}

    /// Forgets what came: another stream begins.
    public mutating func restart() { framer.restart() }

    /// The packets that are whole now that `datagram` has come, the next one of the stream; an empty packet when none
    /// are.
    public mutating func realign(_ datagram: consuming Packet, context: inout StageContext) -> Packet {
        if framer.isAtBoundary, TSFramer.areWholePackets(datagram.bytes) { return datagram }
        return joined(datagram, context: &context)
    }

    @inline(never)
    private mutating func joined(_ datagram: consuming Packet, context: inout StageContext) -> Packet {
        if spare == nil { spare = context.allocate() }
        guard var whole = spare.take() else {
            datagram.setByteCount(0)
            return datagram
        }
        whole.info = datagram.info
        var isIntact = framer.resume(with: datagram.bytes)
        var offset = 0
        while whole.spareByteCount >= TSPacket.byteCount {
            let piece = framer.next(datagram.bytes, &offset)
            if piece == .none { break }
            switch piece {
            case .packetInInput:
                whole.append(datagram.bytes.extracting(offset..<(offset &+ TSPacket.byteCount)))
            case .packetCarried:
                framer.appendCarried(TSPacket.byteCount, to: &whole)
            case .stray, .none:
                isIntact = false
            }
            framer.take(piece, offset: &offset)
        }
        if !isIntact || offset < datagram.byteCount { context.counters.add(.malformed) }
        datagram.setByteCount(0)
        spare = consume datagram
        return whole
    }

    /// True when `datagram` shows by itself that it belongs to a transport stream whose packets cross its borders: from
    /// some byte on a packet begins every 188 bytes, three at least, and the last is cut.
    ///
    /// Where the last is whole something else may stand in front of whole packets, such as an RTP header.
    public static func isCut(_ datagram: RawSpan) -> Bool {
        let placeCount = min(TSPacket.byteCount, datagram.byteCount - 2 * TSPacket.byteCount)
        for first in 0..<max(0, placeCount) where (datagram.byteCount - first) % TSPacket.byteCount != 0 {
            let starts = TSFramer.starts(in: datagram, from: first)
            if starts.syncCount == starts.count { return true }
        }
        return false
    }
}
