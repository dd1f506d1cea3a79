package import FreshetWire

/// Which destination of a source a control datagram speaks for. Each destination is one ``Peer``, numbered by its index.
///
/// All who send NACKs for the same destination share one budget and one memory of what was served. Another port costs
/// nothing, and what it requests goes to that destination all the same.
package struct PeerTable {
    /// A destination of RTP packets.
    package struct Destination {
        /// The control port that its requests come to.
        package let channel: Int
        /// Where its media goes.
        package let address: PeerAddress
        /// True for a multicast group.
        package let isGroup: Bool

        /// A destination of these values.
        package init(channel: Int, address: PeerAddress, isGroup: Bool) {
            self.channel = channel
            self.address = address
            self.isGroup = isGroup
        }
    }

    private let destinations: [Destination]
    private var heard: Set<PeerAddress>

    /// A table of `destinations`, none of which has spoken yet.
    package init(_ destinations: [Destination]) {
        self.destinations = destinations
        heard = Set(minimumCapacity: destinations.count)
    }

    /// The peer that `sender` speaks for at control port `channel`: the destination whose RTCP port it is, else one on the
    /// same host (a NAT may have changed the port), else a group.
    ///
    /// `nil` for a stranger. Who is sent nothing may request nothing, or anyone could aim a stream at a third party.
    package mutating func peer(of sender: PeerAddress, channel: Int) -> Peer? {
        let media = PeerAddress(high: sender.high, low: sender.low, port: sender.port &- 1)
        let index =
            destinations.firstIndex { $0.channel == channel && $0.address == media }
            ?? destinations.firstIndex { $0.channel == channel && $0.address.isSameHost(as: sender) }
            ?? destinations.firstIndex { $0.channel == channel && $0.isGroup }
        guard let index else { return nil }
        heard.insert(destinations[index].address)
        return Peer(UInt32(index))
    }

    /// True if somebody has spoken for the destination at `address`.
    package func hasHeard(_ address: PeerAddress) -> Bool { heard.contains(address) }
}
