package import FreshetCore
package import FreshetWire

/// A member that was removed because it did not answer, as operators are shown it.
package struct FailedMember: Sendable {
    /// So many are remembered, and for so long.
    static let limit = 20
    static let memory = Nanoseconds.seconds(600)

    /// Its number.
    package let id: MemberID
    /// Where it was.
    package let address: PeerAddress
    /// When it was removed.
    package let time: Instant
}

extension Coordinator {
    /// The members that have failed of late and have not come back, newest first.
    package func failures(at now: Instant) -> [FailedMember] {
        var seen: Set<MemberID> = []
        return tree.failures.reversed().filter {
            now - $0.time < FailedMember.memory && record(of: $0.id) == nil && seen.insert($0.id).inserted
        }
    }
}
