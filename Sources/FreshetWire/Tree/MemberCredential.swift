package import FreshetCore

/// What shows a coordinator that it, or one with the same key, has admitted a member before.
package struct MemberCredential: Equatable, Sendable {
    /// The member's number.
    package let member: MemberID
    /// The `key` of its `welcome`.
    package let key: SipKey

    /// The credential of `member`.
    package init(member: MemberID, key: SipKey) {
        self.member = member
        self.key = key
    }

    /// Makes `join` that of this member.
    package func prove(in join: inout JoinMessage) {
        (join.resuming, join.proof) = (member, JoinMessage.proof(of: member, under: key))
    }
}
