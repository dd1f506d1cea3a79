internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay

/// The connection from a member of a tree to its coordinator, as the member uses it.
///
/// A base class, so that tests put a coordinator of their own behind it. Rare calls only: never one a packet.
class MemberChannel: CoordinatorLink {
    /// What the channel tells.
    typealias Event = LinkEvent

    /// What becomes readable when there is an event; -1 when the channel is asked at every turn.
    var descriptor: Int32 { -1 }

    /// The address of the coordinator that was last connected to.
    var address: SocketAddress? { nil }

    /// The next event; `nil` when there is none now.
    func next() -> Event? { nil }

    /// Says `text` to the coordinator.
    func send(_ text: [UInt8]) {}

    /// Tries again although the coordinator has refused. False when that is not possible now.
    func reopen() -> Bool { false }

    /// What a person should know of the way, once; `nil` when there is nothing.
    func takeNotice() -> String? { nil }

    /// The member goes.
    func close() {}
}
