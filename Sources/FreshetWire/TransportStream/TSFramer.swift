package import FreshetCore

/// Finds the 188-byte packets in bytes that come cut anywhere, and loses none of the bytes that are not in
/// one.
///
/// While aligned, a packet is 188 bytes that start with 0x47. Where the next byte is another, alignment is
/// lost: bytes are stray until a place is found where three sync bytes follow each other 188 bytes apart.
/// Stray bytes are given in their order, between the packets before and after them.
@usableFromInline
package struct TSFramer: ~Copyable {
    /// What comes next.
    @usableFromInline
    package enum Piece: Equatable {
        /// 188 bytes of the input, at the offset.
        case packetInInput
        /// The first 188 bytes of what was carried over.
        case packetCarried
        /// So many bytes carried over, at most 188, are in no packet.
        case stray(Int)
        /// More input is needed.
        case none
    }

    /// Elsewhere than in the framer itself, which is looked at for every packet and would be copied whole.
    private var carry = [UInt8](repeating: 0, count: 1024)
    @usableFromInline var carriedByteCount = 0
    @usableFromInline var isAligned = true
    /// How often alignment was lost.
    package private(set) var lossCount = 0

    /// Three packets less what lies behind the third sync byte.
    private static let witnessByteCount = 2 * TSPacket.byteCount + 1

    /// A framer at the beginning of a stream.
    package init() {}

    /// How many packets begin in `bytes` when one does at `first`, and how many of them with the sync byte.
    @inlinable @inline(__always)
    static func starts(in bytes: RawSpan, from first: Int = 0) -> (count: Int, syncCount: Int) {
        var count = 0
        var syncCount = 0
        var offset = first
        while offset < bytes.byteCount {
            count &+= 1
            if bytes.uint8(at: offset) == TSPacket.syncByte { syncCount &+= 1 }
            offset &+= TSPacket.byteCount
        }
        return (count, syncCount)
    }

    /// True when `bytes` are packets from end to end, most of them with their sync byte.
    @inlinable @inline(__always)
    package static func areWholePackets(_ bytes: RawSpan) -> Bool {
        guard bytes.byteCount % TSPacket.byteCount == 0 else { return false }
        let starts = TSFramer.starts(in: bytes)
        return starts.syncCount * 2 > starts.count
    }

    /// True when nothing is carried over and packets start where the input does.
    @inlinable
    package var isAtBoundary: Bool {
        @inline(__always) get { isAligned && carriedByteCount == 0 }
    }

    /// Forgets what came: the input restarts.
    mutating func restart() {
        carriedByteCount = 0
        isAligned = true
    }

    /// Hears that `bytes` are next, and that some may be missing in front of them: then packets do not begin where the one
    /// carried over ends. Drops that one, and looks for packets again.
    /// - Returns: False when bytes are missing.
    mutating func resume(with bytes: RawSpan) -> Bool {
        guard isAligned else { return true }
        let packetCount = (carriedByteCount &+ TSPacket.byteCount &- 1) / TSPacket.byteCount
        let starts = TSFramer.starts(in: bytes, from: packetCount &* TSPacket.byteCount &- carriedByteCount)
        if starts.count == 0 || starts.syncCount * 2 > starts.count { return true }
        carriedByteCount = 0
        isAligned = false
        lossCount &+= 1
        return false
    }

    /// Appends the first `count` bytes carried over to `packet`.
    package func appendCarried(_ count: Int, to packet: inout Packet) {
        packet.append(RawSpan(_elements: carry.span).extracting(0..<count))
    }

    /// Copies the first `count` bytes carried over into `storage`.
    package func copyCarried(_ count: Int, to storage: inout [UInt8], at start: Int) {
        for index in 0..<count { storage[start &+ index] = carry[index] }
    }

    /// Calls `body` with the packet that was carried over.
    package func withCarriedPacket<Failure>(_ body: (RawSpan) throws(Failure) -> Void) throws(Failure) {
        try body(RawSpan(_elements: carry.span).extracting(first: TSPacket.byteCount))
    }

    /// Takes all of `bytes`, and calls `body` with each packet that is complete. Stray bytes are left out.
    package mutating func forEachPacket<Failure>(
        in bytes: RawSpan, _ body: (RawSpan) throws(Failure) -> Void
    ) throws(Failure) {
        var offset = 0
        while case let piece = next(bytes, &offset), piece != .none {
            if piece == .packetInInput { try body(bytes.extracting(offset..<offset &+ TSPacket.byteCount)) }
            if piece == .packetCarried { try withCarriedPacket(body) }
            take(piece, offset: &offset)
        }
    }

    /// What comes next in `bytes` from `offset` on; moves `offset` over bytes it carries over. Gives the same
    /// piece until it is taken by ``take(_:offset:)``.
    @inlinable @inline(__always)
    package mutating func next(_ bytes: RawSpan, _ offset: inout Int) -> Piece {
        if isAligned, carriedByteCount == 0, bytes.byteCount &- offset >= TSPacket.byteCount,
            bytes.uint8(at: offset) == TSPacket.syncByte
        {
            return .packetInInput
        }
        return nextCarried(bytes, &offset)
    }

    @usableFromInline
    mutating func nextCarried(_ bytes: RawSpan, _ offset: inout Int) -> Piece {
        if isAligned {
            if carriedByteCount == 0, offset == bytes.byteCount { return .none }
            if (carriedByteCount > 0 ? carry[0] : bytes.uint8(at: offset)) == TSPacket.syncByte {
                carryOver(bytes, &offset, upTo: TSPacket.byteCount)
                return carriedByteCount >= TSPacket.byteCount ? .packetCarried : .none
            }
            isAligned = false
            lossCount &+= 1
        }
        carryOver(bytes, &offset, upTo: carry.count)
        let candidateCount = max(0, carriedByteCount &- TSFramer.witnessByteCount &+ 1)
        for position in 0..<candidateCount where isPacketStart(position) {
            if position > 0 { return .stray(min(position, TSPacket.byteCount)) }
            isAligned = true
            return .packetCarried
        }
        return candidateCount > 0 ? .stray(min(candidateCount, TSPacket.byteCount)) : .none
    }

    /// What is left at the end of the stream: a packet cut short, or stray bytes.
    package func remainder() -> Piece {
        carriedByteCount > 0 ? .stray(min(carriedByteCount, TSPacket.byteCount)) : .none
    }

    /// Goes on to what follows `piece`.
    @inlinable @inline(__always)
    package mutating func take(_ piece: Piece, offset: inout Int) {
        switch piece {
        case .packetInInput: offset &+= TSPacket.byteCount
        case .packetCarried: removeCarried(TSPacket.byteCount)
        case .stray(let count): removeCarried(count)
        case .none: break
        }
    }

    private func isPacketStart(_ offset: Int) -> Bool {
        carry[offset] == TSPacket.syncByte && carry[offset &+ TSPacket.byteCount] == TSPacket.syncByte
            && carry[offset &+ 2 &* TSPacket.byteCount] == TSPacket.syncByte
    }

    private mutating func carryOver(_ bytes: RawSpan, _ offset: inout Int, upTo limit: Int) {
        while carriedByteCount < limit, offset < bytes.byteCount {
            carry[carriedByteCount] = bytes.uint8(at: offset)
            carriedByteCount &+= 1
            offset &+= 1
        }
    }

    @usableFromInline
    mutating func removeCarried(_ count: Int) {
        for index in count..<carriedByteCount { carry[index &- count] = carry[index] }
        carriedByteCount &-= count
    }
}
