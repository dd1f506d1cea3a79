package import FreshetCore
package import FreshetWire

/// Splits datagrams of up to 64 KB, which fit no packet buffer, into pieces of seven TS packets.
///
/// Each piece of an RTP packet gets a header and a sequence number of its own, as from an RTP translator (RFC 3550 §7.2).
/// A missing datagram leaves a gap of as many numbers as it would have had pieces, so that it is counted and can be
/// reordered. From then on the sender's small packets are renumbered too.
package struct DatagramSplitter {
    /// A raw datagram above this size may not fit a packet buffer together with the TS packet that it completes.
    package static let rawByteLimit = 9 * TSPacket.byteCount
    private static let packetsPerPiece = 7
    /// RTP senders whose numbering is remembered.
    private static let senderLimit = 4

    /// The numbering of one RTP sender's pieces.
    private struct Numbering {
        /// How far behind a datagram can be and still find its numbers.
        static let reorderLimit = 128

        let sender: PeerAddress
        let ssrc: UInt32
        var nextDatagram: UInt16
        var nextPiece: UInt16
        var timestamp: UInt32
        /// The most pieces of one datagram so far, and how many datagrams in a row have had as many.
        var pieceCount: Int
        var uniformCount: Int

        /// The first of the `count` numbers of a datagram; `nil` for a late one whose numbers are not known.
        mutating func number(_ header: RTPHeader, count: Int) -> UInt16? {
            let step = Int(Int16(bitPattern: header.sequenceNumber &- nextDatagram))
            let first = nextPiece &+ UInt16(truncatingIfNeeded: step * pieceCount)
            if (-Numbering.reorderLimit..<0).contains(step),
                Int32(bitPattern: header.timestamp &- timestamp) <= 0
            {
                return count == pieceCount && -step <= uniformCount ? first : nil
            }
            uniformCount = count == pieceCount ? uniformCount + max(0, step) + 1 : 0
            pieceCount = max(pieceCount, count)
            nextDatagram = header.sequenceNumber &+ 1
            nextPiece = first &+ UInt16(count)
            timestamp = header.timestamp
            return first
        }
    }

    private let acceptsRaw: Bool
    private var numberings: [Numbering] = []
    /// Packets have passed under their own numbers, so pieces must continue those.
    private var hasPassedAny = false
    private var payload: [UInt8] = []
    private var offset = 0
    private var pieceByteCount = 0
    /// The header of the next piece; `nil` for raw transport stream.
    private var header: RTPHeader?

    /// A splitter of RTP packets, and of raw transport stream if `acceptsRaw`.
    package init(acceptsRaw: Bool) { self.acceptsRaw = acceptsRaw }

    /// True while ``next(pool:)`` has something to give.
    @inline(__always) package var hasPiece: Bool { offset < payload.count }

    /// True when ``renumber(_:from:)`` must see each packet that is not split.
    @inline(__always) package var isRenumbering: Bool { !numberings.isEmpty }

    /// A packet has passed that was not split.
    @inline(__always) package mutating func notePassed() { hasPassedAny = true }

    /// Takes a datagram to split; false when it holds no transport stream. One that is too late gives no pieces.
    package mutating func take(_ bytes: RawSpan, from sender: PeerAddress, splitsRTP: Bool = true) -> Bool {
        if var parsed = RTPHeader(parsing: bytes) {
            let inside = bytes.extracting(
                parsed.headerByteCount..<parsed.headerByteCount + parsed.payloadByteCount)
            if let stride = TSStride(ofWhole: inside) {
                guard splitsRTP else { return false }
                keep(inside, stride)
                let count = (inside.byteCount + pieceByteCount - 1) / pieceByteCount
                let index = numbering(of: parsed, sender) ?? addNumbering(parsed, sender, count: count)
                let first = numberings[index].number(parsed, count: count)
                if first == nil { offset = payload.count }
                parsed.sequenceNumber = first ?? 0
                header = parsed
                return true
            }
        }
        guard acceptsRaw, let stride = TSStride(ofRaw: bytes) ?? DatagramSplitter.stride(ofDamaged: bytes)
        else {
            return false
        }
        keep(bytes, stride)
        header = nil
        return true
    }

    /// A stream that is damaged in places, or a datagram that begins inside a packet and ends with one.
    private static func stride(ofDamaged bytes: RawSpan) -> TSStride? {
        for stride in TSStride.allCases {
            let size = stride.rawValue
            let first = bytes.byteCount % size + (stride == .timestamped ? 4 : 0)
            var syncCount = 0
            for offset in Swift.stride(from: first, to: bytes.byteCount, by: size)
            where bytes.uint8(at: offset) == TSPacket.syncByte {
                syncCount += 1
            }
            if syncCount * 2 > bytes.byteCount / size { return stride }
        }
        return nil
    }

    private mutating func keep(_ bytes: RawSpan, _ stride: TSStride) {
        payload.removeAll(keepingCapacity: true)
        // The pointer does not leave the call.
        unsafe bytes.withUnsafeBytes { unsafe payload.append(contentsOf: $0) }
        offset = 0
        pieceByteCount = DatagramSplitter.packetsPerPiece * stride.rawValue
    }

    private func numbering(of header: RTPHeader, _ sender: PeerAddress) -> Int? {
        numberings.firstIndex { $0.sender == sender && $0.ssrc == header.sourceSSRC }
    }

    private mutating func addNumbering(_ header: RTPHeader, _ sender: PeerAddress, count: Int) -> Int {
        // The first stays: it is the likeliest to be the source.
        if numberings.count == DatagramSplitter.senderLimit { numberings.remove(at: 1) }
        // A multiple is the same on every path, whichever datagram comes first there.
        let first = header.sequenceNumber &* (hasPassedAny ? 1 : UInt16(count))
        numberings.append(
            Numbering(
                sender: sender, ssrc: header.sourceSSRC, nextDatagram: header.sequenceNumber,
                nextPiece: first,
                timestamp: header.timestamp, pieceCount: count,
                uniformCount: hasPassedAny ? 0 : Numbering.reorderLimit))
        return numberings.count - 1
    }

    /// The next piece; `nil` when `pool` is empty.
    package mutating func next(pool: PacketPool) -> Packet? {
        guard hasPiece, var piece = pool.allocate() else { return nil }
        if let written = header {
            piece.append(byteCount: RTPHeader.fixedByteCount) { written.write(into: &$0) }
            header?.sequenceNumber &+= 1
            header?.marker = false
        }
        let range = offset..<min(payload.count, offset + pieceByteCount)
        offset = range.upperBound
        let span = payload.span
        piece.append(RawSpan(_elements: span).extracting(range))
        return piece
    }

    /// Numbers a small packet like the pieces of its sender's large ones, if there were any; false when it is too late.
    package mutating func renumber(_ packet: inout Packet, from sender: PeerAddress) -> Bool {
        guard let header = RTPHeader(parsing: packet.bytes), let index = numbering(of: header, sender) else {
            return true
        }
        guard let number = numberings[index].number(header, count: 1) else { return false }
        packet.modify { $0.write(number, at: 2) }
        return true
    }
}
