internal import FreshetCore
internal import FreshetWire

/// Whether a receiver sends NACKs.
package enum RepairMode: String, CaseIterable, Sendable {
    /// To a source that offers retransmissions; on `rist://` to any.
    case auto
    /// To any source: one that does not retransmit ignores them.
    case on
    /// Never.
    case off
    /// In a group: sends ACK summaries to the designated receiver, and no NACKs. Elsewhere as ``auto``.
    case digest
    /// In a group: is the designated receiver of its segment, which answers ACK summaries and NACKs.
    case designated
}

/// Whether a source may be sent NACKs: because the user says so, or because it has said that it retransmits.
struct RepairConsent {
    /// So many packets of a source are followed before it has said that it retransmits, so that what is missing among them
    /// can be requested then.
    private static let unansweredLimit = 1000

    private let mode: RepairMode
    /// The source may be sent NACKs.
    private(set) var isGiven: Bool
    private var unansweredCount = 0

    /// Consent by `mode` alone: nothing was heard yet.
    init(_ mode: RepairMode) {
        self.mode = mode
        isGiven = mode == .on
    }

    /// Another source begins.
    mutating func reset() { self = RepairConsent(mode) }

    /// A packet came; true when it is to be followed.
    @inline(__always)
    mutating func follows() -> Bool {
        if isGiven { return true }
        if unansweredCount == RepairConsent.unansweredLimit { return false }
        unansweredCount += 1
        return true
    }

    /// A control datagram of the source `ssrc` came: a heartbeat may say that it retransmits. True when it does and the
    /// last packets were not followed: those before them are to be forgotten, or all since would seem to be missing.
    mutating func read(_ datagram: RawSpan, ssrc: UInt32) -> Bool {
        guard !isGiven, var compound = CompoundPacket(parsing: datagram) else { return false }
        while let packet = compound.next() {
            if let heartbeat = Heartbeat(packet), heartbeat.ssrc == ssrc {
                isGiven = heartbeat.flags.contains(.retransmits)
                return isGiven && unansweredCount == RepairConsent.unansweredLimit
            }
        }
        return false
    }
}
