import FreshetCore
import FreshetWire

/// Who sent a NACK or a digest, and where it wants the retransmission.
struct NackOrigin {
    /// The requester's entry in the ``PromiseTable``, looked up at most once per datagram.
    enum Promise {
        case unknown
        case ignored
        case slot(UInt8)
    }

    var peer: Peer
    /// The requester is on this LAN.
    var isLocal: Bool
    /// The requester's SSRC; 0 in RIST's range form.
    var ssrc: UInt32 = 0
    var scope = RepairScope.group
    /// Where the requester listens for the retransmission.
    var port = RetransmissionPort.media
    /// How long the requester waits before it retries, if it says so.
    var retryTimeout: Nanoseconds?
    /// The requester wants the source to confirm its NACK.
    var wantsConfirmation = false
    var promise = Promise.unknown

    /// The requester listens on the control port.
    mutating func note(_ mark: ControlPortMark) {
        port = mark.wantsHalves ? .controlInHalves : .control
        wantsConfirmation = mark.wantsConfirmation
    }

    /// The datagram is for the requester's LAN only.
    mutating func note(_ mark: SegmentMark) {
        scope = .segment
        if mark.retryTimeout > 0 { retryTimeout = .microseconds(Int64(mark.retryTimeout) * 10) }
    }

    /// True when the requester wins a tie with this member. The lower SSRC wins, but never against its local repairer.
    func hasPriority(in session: borrowing GroupSession) -> Bool {
        ssrc < session.ssrc && !(isLocal && session.repairer.isElected)
    }
}
