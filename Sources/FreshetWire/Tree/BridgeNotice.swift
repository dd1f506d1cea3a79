/// BRIDGE: "I multicast the stream on this LAN". An RTCP APP packet named "FRS2", subtype 18, on the island's RTCP port.
/// Its layout is in docs/internals/wire-protocol.md.
package struct BridgeNotice: Equatable, Sendable {
    /// What the sender does.
    package enum State: UInt8, Sendable {
        /// It sends the stream.
        case sending
        /// It will, unless a better candidate speaks first.
        case claiming
        /// It has stopped.
        case leaving
    }

    /// The stream's SSRC.
    package var ssrc: UInt32
    /// What the sender does.
    package var state: State
    /// The sender's number in the tree.
    package var member: MemberID
    /// Its depth in each stripe's tree, four bits a stripe, stripe 0 the lowest.
    private var depths: UInt64 = 0

    private static let subtype = 18
    private static let byteCount = 28

    /// A notice with depth 0 in every stripe.
    package init(ssrc: UInt32, state: State, member: MemberID) {
        self.ssrc = ssrc
        self.state = state
        self.member = member
    }

    /// The sender's depth in `stripe`, 15 at most.
    package subscript(depthIn stripe: Int) -> Int {
        get { Int(depths >> (4 * stripe) & 15) }
        set { depths = depths & ~(15 << (4 * stripe)) | UInt64(min(newValue, 15)) << (4 * stripe) }
    }

    /// The sum of the depths. The lowest rank wins the election.
    package var rank: Int { (0..<StripeSet.countLimit).reduce(0) { $0 + self[depthIn: $1] } }

    /// True if this sender wins against `other`. Member numbers break a tie.
    package func beats(_ other: BridgeNotice) -> Bool { (rank, member) < (other.rank, other.member) }

    /// The notice in an RTCP `datagram`; `nil` if it has none.
    package init?(in datagram: RawSpan) {
        guard var packets = CompoundPacket(parsing: datagram, allowsReducedSize: true) else { return nil }
        while let packet = packets.next() {
            guard packet.isOfSecondSeries(BridgeNotice.subtype, byteCount: BridgeNotice.byteCount),
                let state = State(rawValue: packet.bytes.uint8(at: 13))
            else { continue }
            self.init(
                ssrc: packet.bytes.uint32(at: 4), state: state, member: MemberID(packet.bytes.uint32(at: 16)))
            depths = packet.bytes.uint64(at: 20)
            return
        }
        return nil
    }

    /// Appends the notice to `compound`.
    @_lifetime(compound: copy compound)
    package func write(into compound: inout CompoundWriter) {
        guard
            compound.beginSecondSeries(
                BridgeNotice.subtype, ssrc: ssrc, flags: state.rawValue, byteCount: BridgeNotice.byteCount)
        else { return }
        compound.writer.write(0 as UInt16)
        compound.writer.write(member.number)
        compound.writer.write(depths)
    }
}
