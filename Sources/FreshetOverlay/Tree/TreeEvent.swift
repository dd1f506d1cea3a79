public import FreshetCore
public import FreshetWire

/// What a ``TreeNode`` asks of its driver.
public enum TreeEvent: Equatable, Sendable {
    /// A neighbour has this number from now on.
    case linkOpened(Int, PeerAddress, MemberID)
    /// The neighbour of this number is at another address than it was.
    case linkMoved(Int, PeerAddress)
    /// The number is free again.
    case linkClosed(Int)
    /// Send `link` the history of `stripes` from the number on (`nil`: from the last keyframe), then what comes.
    case serve(link: Int, stripes: StripeSet, from: Int64?)
    /// The links to forward to are others than before.
    case childrenChanged
    /// A stripe comes from another link now: NACKs go there first.
    case parentChanged(stripe: Int, link: Int)
    /// A parent that fell silent has been replaced: how long nothing was heard when that was noticed, and when the new one
    /// was there.
    case parentReplaced(stripe: Int, noticedAfter: Nanoseconds, replacedAfter: Nanoseconds)
    /// The stream is over; the number is its last packet's.
    case ended(Int64)
    /// A datagram to this address opens the NAT towards it.
    case punch(PeerAddress)
    /// So many ``LinkMessage/probePacket(nonce:index:)`` back to back, the first with index 0, to this address.
    case probeBurst(PeerAddress, nonce: UInt64, count: Int)
    /// The node has handed over its children and is out.
    case left
    /// The coordinator will not have it, and why.
    case refused(String)
}
