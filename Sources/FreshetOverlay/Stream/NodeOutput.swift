package import FreshetCore
package import FreshetWire

/// A UDP socket of a ``StreamNode``. The number is an index into the node's direct paths.
package enum NodePort: Hashable, Sendable {
    /// The one socket for all neighbours in a tree.
    case tree
    /// RTP, or raw transport stream.
    case media(Int)
    /// RTCP, on the next port.
    case control(Int)
    /// FEC, two and four ports after the media.
    case fec(Int)
    /// A group member's own socket, which reaches the whole group.
    case member(Int)
    /// A group member's own socket with a hop limit of 1.
    case segment(Int)
    /// A socket of the groups beside a tree.
    case multicast(MulticastPort)
}

/// Everything that a ``StreamNode`` does to the world. The driver implements it with sockets, the simulator with virtual
/// links. No call waits, and none calls back into the node.
package protocol NodeOutput: AnyObject {
    /// Sends one datagram; false when there is no space for it now.
    @discardableResult func send(_ bytes: RawSpan, from port: NodePort, to address: PeerAddress) -> Bool
    /// Packets of `stripe` go to `children` from now on. They may be the same as before.
    func setChildren(_ children: [PeerAddress], stripe: Int, now: Instant)
    /// Sends `packet` to the children of `stripe`, at the next ``flush(now:)`` at the latest.
    func forward(_ packet: borrowing Packet, stripe: Int, now: Instant)
    /// Sends what waits for the children, as far as there is space.
    func flush(now: Instant)
    /// Reports how many packets each child was not sent since the last call.
    func takeDropped(_ body: (PeerAddress, Int) -> Void)
    /// Sends `message` to the coordinator.
    func sendControl(_ message: ControlMessage)
    /// Connects to the coordinator again after a refusal; false when that is not possible now.
    func reconnect() -> Bool
    /// Joins the multicast groups of direct path `path` again.
    func rejoin(path: Int)
    /// Opens `port` for `group`, and joins that: for any source, or for `source`. Returns why that failed.
    func open(_ port: MulticastPort, group: PeerAddress, source: PeerAddress?) -> String?
    /// Leaves the group of `port`, and closes it.
    func close(_ port: MulticastPort)
    /// `address` as a person would write it.
    func describe(_ address: PeerAddress) -> String
}

extension NodeOutput {
    /// A host without multicast joins no group.
    package func open(_ port: MulticastPort, group: PeerAddress, source: PeerAddress?) -> String? {
        "this host has no multicast"
    }

    /// And has none to leave.
    package func close(_ port: MulticastPort) {}
}

/// Space for one control datagram between being written and being sent, or for a packet wrapped in one.
struct DatagramBuffer {
    private var storage = [UInt8](repeating: 0, count: 2048 + GroupRetransmission.overheadByteCount)

    /// Lets `body` write a datagram.
    mutating func write<Result>(_ body: (inout MutableRawSpan) -> Result) -> Result {
        var span = storage.mutableSpan
        var bytes = unsafe span.mutableBytes
        return body(&bytes)
    }

    /// Gives `body` the datagram that was written, which has `byteCount` bytes.
    func read(_ byteCount: Int, _ body: (RawSpan) -> Void) {
        let span = storage.span
        body(unsafe span.bytes.extracting(first: byteCount))
    }
}
