import FreshetCore
import FreshetWire

@testable import FreshetCoordinator

/// A tree of a given shape, for the tests of one part. Member 0 is the source; an index is also its connection.
final class ModelBench {
    var tree: TreeModel

    init(sourceSlots: UInt32 = 2, _ configure: (inout CoordinatorConfiguration) -> Void = { _ in }) {
        var configuration = CoordinatorConfiguration()
        configuration.backupCount = 0
        configure(&configuration)
        tree = TreeModel(configuration: configuration, key: SipKey(low: 1, high: 2), random: PRNG(seed: 1))
        let source = add(slots: sourceSlots, role: .source)
        tree.members.source = source
        tree.setRoot(source)
    }

    static func at(_ milliseconds: Int64) -> Instant { Instant.zero + .milliseconds(milliseconds) }

    @discardableResult
    func add(
        below parent: Int? = nil, slots: UInt32 = 2, role: JoinMessage.Role = .viewer, uplink: UInt32 = 0
    ) -> Int {
        let id = MemberID(100 + UInt32(tree.members.indices.count))
        let endpoint = MemberEndpoint(
            address: PeerAddress(v4: 0x0A00_0000 | id.number, port: 5004), reach: .open)
        let member = tree.add(MemberRecord(id: id, role: role, endpoint: endpoint, joined: tree.now))
        tree.members.connect(member, by: UInt32(member))
        var join = JoinMessage()
        (join.role, join.childLimit, join.forwards, join.uplinkKilobits) = (role, slots, slots > 0, uplink)
        ChildLimits.assign(to: member, join, in: &tree)
        tree.setParent(member, 0, to: parent)
        tree.reindex(member)
        return member
    }

    /// Members 1 to `count`, each below the one before.
    func addChain(_ count: Int, slots: UInt32 = 2) {
        for parent in 0..<count { add(below: parent, slots: slots) }
    }

    func pass(_ milliseconds: Int64) { tree.now = tree.now + .milliseconds(milliseconds) }
    func parent(_ member: Int) -> Int? { tree.forest.parent(member, 0) }
    func depth(_ member: Int) -> Int { tree.depth(member, 0) }
    subscript(member: Int) -> MemberRecord { tree.members[member] }

    /// The messages since the last call, as "CONNECTION KIND".
    func sent() -> [String] {
        var found: [String] = []
        while let output = tree.outbox.next() {
            found.append(
                "\(output.connection) \(Mirror(reflecting: output.message).children.first?.label ?? "")")
        }
        return found
    }
}
