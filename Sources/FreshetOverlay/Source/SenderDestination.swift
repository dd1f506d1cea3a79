package import FreshetCore
package import FreshetWire

/// One address that a ``SenderNode`` sends its stream to.
package struct SenderDestination {
    /// The protocol that a destination receives.
    package enum Scheme {
        /// Raw MPEG-TS, without retransmission or FEC.
        case udp
        /// RTP.
        case rtp
        /// RTP by RIST's simple profile (VSF TR-06-1).
        case rist
    }

    /// Where the media goes.
    package let address: PeerAddress
    /// The protocol.
    package let scheme: Scheme
    /// The number of the media and RTCP sockets that serve it. Destinations may share them, unless one ``hasMembers``.
    package var channel: Int
    /// Sender reports go to the next port.
    package var hasControl = true
    /// The `hello=` of a RIST address.
    package var hello: Nanoseconds?
    /// False if the sender cannot receive on this group's RTCP port.
    package var isJoined = true
    /// True for a group whose TTL passes a router.
    package var passesRouters = false

    /// A destination with RTCP.
    package init(_ address: PeerAddress, scheme: Scheme = .rtp, channel: Int = 0) {
        self.address = address
        self.scheme = scheme
        self.channel = channel
    }

    /// True for a group whose members send their NACKs to each other and to the source.
    package var hasMembers: Bool { scheme == .rtp && hasControl && address.isMulticast && isJoined }

    /// True if its receivers send their NACKs to the source alone.
    var hasUnicastRepair: Bool { scheme == .rist || scheme == .rtp && !address.isMulticast }

    /// How long the stream waits for this RIST receiver's first report; `nil` if it does not wait.
    var helloTimeout: Nanoseconds? {
        guard scheme == .rist, hasControl, !address.isMulticast || hello != nil else { return nil }
        let timeout = hello ?? SenderOpening.defaultTimeout
        return timeout > .zero ? timeout : nil
    }

    /// Where sender reports go; `nil` if it gets none.
    var controlAddress: PeerAddress? { hasControl ? address(portOffset: 1) : nil }

    /// The address `portOffset` after the media port; `nil` beyond the last port.
    func address(portOffset: UInt16) -> PeerAddress? {
        guard address.port <= .max - portOffset else { return nil }
        return PeerAddress(high: address.high, low: address.low, port: address.port + portOffset)
    }
}
