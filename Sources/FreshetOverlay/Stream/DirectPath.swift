internal import FreshetCore
package import FreshetWire

/// One address at which the source's packets arrive without a tree: a unicast port or a multicast group.
package struct DirectPath: ~Copyable {
    /// What is known about the address.
    package struct Configuration {
        /// Where the media arrives.
        package var address: PeerAddress
        /// The source speaks RIST, and is sent NACKs whether or not it offers retransmissions.
        package var isRIST = false
        /// RTCP is received and sent.
        package var hasControl = true
        /// The FEC ports are open.
        package var listensForFEC = false
        /// Set for a member of a group that repairs together.
        package var group: GroupPath.Configuration?

        /// RTP at `address`, with RTCP.
        package init(address: PeerAddress) { self.address = address }

        /// NACKs go to the source alone; the members of a plain RTP group send them to each other.
        var nacksSource: Bool { hasControl && (isRIST || !address.isMulticast) }
    }

    let configuration: Configuration
    /// Its part in the repair of its group.
    package var group: GroupPath?
    var selector = SourceSelector()
    var mtu = MTUMonitor()
    /// Where the source's reports come from, and NACKs go to.
    var sourceControl: PeerAddress?
    /// The last report of a sender that is not the source yet: it may be the only one.
    var early: Packet?
    /// Who sent ``early`` and when, and its SSRC if it is a sender report.
    var earlyReport: (sender: PeerAddress, ssrc: UInt32?, arrival: Instant)?
    /// When a media packet last came by this path.
    var lastArrival = Instant.zero
    /// When its source sent BYE.
    var byeAt: Instant?
    /// When to join the group again, while the stream comes by other paths only.
    var rejoinDeadline: Instant?

    init(_ configuration: Configuration, _ node: StreamNode.Configuration, random: inout PRNG) {
        self.configuration = configuration
        guard let member = configuration.group, node.repair != .off else { return }
        group = GroupPath(member, media: configuration.address, node, random: &random)
    }

    /// It takes part in the repair of a group whose source retransmits.
    var isRepairing: Bool { group.peek { $0.isActive } ?? false }

    /// True while packets come by this path whose source has not sent BYE since.
    func goesOn(_ now: Instant) -> Bool {
        let isOver = byeAt.map { lastArrival < $0 + StreamEnding.grace / 2 } ?? false
        return !isOver && now - lastArrival < .seconds(1)
    }

    /// Its source has gone.
    mutating func forgetSource() {
        selector = SourceSelector()
        sourceControl = nil
        byeAt = nil
    }

    /// See ``StreamNode/passRun(_:byteCount:from:lastArrival:)``.
    mutating func pass(
        _ run: ClosedRange<Int64>, byteCount: Int, from sharedCache: SharedPacketCache, lastArrival: Instant
    ) {
        self.lastArrival = lastArrival
        if let sender = selector.sender { _ = selector.isChosen(sender, selector.ssrc, lastArrival) }
        group?.link.node.noteRun(run, byteCount: byteCount, from: sharedCache)
    }
}

extension PeerAddress {
    /// A group: 224.0.0.0/4 or ff00::/8.
    var isMulticast: Bool { v4.map { $0 >> 28 == 0xE } ?? (high >> 56 == 0xFF) }

    /// A group that routers forward only from a named source: 232.0.0.0/8 or ff3x::/32 (RFC 4607 §1).
    var isSourceSpecificGroup: Bool {
        v4.map { $0 >> 24 == 232 } ?? (high >> 32 & 0xFFF0_FFFF == 0xFF30_0000)
    }
}
