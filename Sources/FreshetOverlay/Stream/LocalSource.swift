internal import FreshetWire

/// Where a group's source speaks from, when it is on this host: what is sent to the group from here does not reach it,
/// because the source blocks its own address.
struct LocalSource {
    /// The addresses that others know this host by.
    var ownAddresses: [PeerAddress]
    /// The source's control port; `nil` while none was heard on this host.
    private(set) var address: PeerAddress?

    /// A source that was not heard yet.
    init(ownAddresses: [PeerAddress]) { self.ownAddresses = ownAddresses }

    /// Another source begins.
    mutating func reset() { address = nil }

    /// A control datagram came from the host that the media of `ssrc` comes from. Members may speak there too, but only
    /// the source reports what it has sent.
    mutating func read(_ datagram: RawSpan, from sender: PeerAddress, ssrc: UInt32) {
        guard sender != address, ownAddresses.contains(where: { $0.isSameHost(as: sender) }),
            var compound = CompoundPacket(parsing: datagram)
        else { return }
        while let packet = compound.next() {
            if let report = SenderReport(packet), RTPHeader.originalSSRC(report.ssrc) == ssrc {
                address = sender
            }
        }
    }
}
