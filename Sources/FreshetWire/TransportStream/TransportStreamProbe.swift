/// True when `prefix`, the first bytes of a stream or the whole of a datagram, is MPEG-TS in packets of 188 bytes: a sync
/// byte wherever a packet starts, in five packets or in all there are. Fewer than 188 bytes tell nothing, so they are not.
public func isTransportStream(_ prefix: RawSpan) -> Bool {
    guard prefix.byteCount >= TSPacket.byteCount else { return false }
    let begunCount = (prefix.byteCount &- 1) / TSPacket.byteCount &+ 1
    return TransportStreamProbe.hasSyncBytes(
        prefix, from: 0, count: min(begunCount, TransportStreamProbe.startRunLength))
}

/// Recognises a transport stream by the sync bytes at its start (ISO/IEC 13818-1 §2.4.3.2).
package enum TransportStreamProbe {
    /// Packets in a row that are required at the very start.
    fileprivate static let startRunLength = 5
    /// Packets in a row that are required anywhere else, where an accidental match is more likely.
    private static let searchRunLength = 10
    /// Bytes that are enough to decide when the stream starts with a packet.
    package static let quickByteCount = startRunLength * TSPacket.byteCount
    /// Bytes that are enough to find packets after a cut one.
    package static let fullByteCount = 16 * TSPacket.byteCount

    /// Where the first packet begins; `nil` when `head` is no transport stream. `isWhole` says that nothing follows.
    package static func firstPacket(in head: [UInt8], isWhole: Bool) -> Int? {
        // Fewer packets than usual must fill the input exactly.
        let isEnough = head.count >= quickByteCount || isWhole && head.count % TSPacket.byteCount == 0
        if isEnough, isTransportStream(RawSpan(_elements: head.span)) { return 0 }
        // The packets may follow a cut one, or other bytes.
        return head.indices.dropFirst().first { hasRun(head, from: $0, distance: TSPacket.byteCount) }
    }

    /// Where the first packet begins, and how far the next ones are, in a stream with other bytes between its packets;
    /// `nil` when `head` is none.
    package static func spacedPackets(in head: [UInt8]) -> (first: Int, distance: Int)? {
        // M2TS has 4 bytes before each packet, and a capture of DVB (ETSI EN 300 429) has 16 after each.
        for (usual, distance) in [(4, 192), (0, 204)] {
            let offsets = [usual] + Array(0..<distance)
            if let first = offsets.first(where: { hasRun(head, from: $0, distance: distance) }) {
                return (first, distance)
            }
        }
        return nil
    }

    private static func hasRun(_ head: [UInt8], from offset: Int, distance: Int) -> Bool {
        guard head.count >= offset + searchRunLength * distance else { return false }
        return hasSyncBytes(
            RawSpan(_elements: head.span), from: offset, count: searchRunLength, distance: distance)
    }

    /// True when `count` packets begin with a sync byte. They must all begin within `bytes`.
    fileprivate static func hasSyncBytes(
        _ bytes: RawSpan, from offset: Int, count: Int, distance: Int = TSPacket.byteCount
    ) -> Bool {
        for index in 0..<count where bytes.uint8(at: offset &+ index &* distance) != TSPacket.syncByte {
            return false
        }
        return true
    }
}
