import FreshetCore
import FreshetWire

/// Decides which members have failed: those that miss a ping's deadline, or stay disconnected.
struct FailureDetector {
    /// Thousands of members may report a silent stripe, so it is checked only so often.
    private static let stripeCheckInterval = Nanoseconds.milliseconds(5)

    private var rollCall = RollCall()
    private var stripeCheckDeadline = Instant.zero

    /// Pings `member` with a deadline, unless it has one.
    static func probe(_ member: Int, allowing graceInterval: Nanoseconds = .zero, in tree: inout TreeModel) {
        guard member != tree.source, tree.members[member].ping.deadline == nil else { return }
        Signalling.ping(member, in: &tree)
        // The queue of a full uplink may be at the coordinator's own host.
        let roundTrip = Nanoseconds.microseconds(Int64(tree.members[member].ping.roundTripMicroseconds))
        tree.members[member].ping.deadline =
            tree.now + max(tree.configuration.pingTimeout, roundTrip * 2) + graceInterval
        tree.members.watch(member)
    }

    /// A link has failed. After many at once all members are probed, so that no orphan is sent to a failed one.
    mutating func noteLinkFailure(in tree: inout TreeModel) {
        guard rollCall.noteComplaint(among: tree.members.count * tree.forest.stripeCount, now: tree.now)
        else { return }
        for member in tree.members.indices where tree.members[member].connection != nil {
            Self.probe(member, in: &tree)
        }
    }

    /// When all children of the source on `stripe` are silent, nobody has that stripe until they are removed. Its silent
    /// relays then get half the timeout. They fail together, or the rest of them would get the source's slots.
    mutating func checkForSilence(of stripe: Int, in tree: inout TreeModel) {
        let (timeout, now) = (tree.configuration.pingTimeout, tree.now)
        guard now >= stripeCheckDeadline, let source = tree.source,
            tree.forest[source, stripe].childCount > 0,
            tree.forest.children(source, stripe).allSatisfy({
                tree.members[$0].ping.isOverdue(timeout: timeout, now: now)
            })
        else { return }
        stripeCheckDeadline = now + Self.stripeCheckInterval
        let suspects = tree.members.watched.filter {
            (tree.forest[$0, stripe].childCount > 0 || tree.forest.parent($0, stripe) == source)
                && tree.members[$0].ping.elapsed(of: timeout, now: now) > timeout / 4
        }
        // If most are silent, the fault may be the coordinator's own.
        guard suspects.allSatisfy({ tree.members[$0].ping.isOverdue(timeout: timeout, now: now) }),
            2 * suspects.count < tree.members.count
        else { return }
        for member in suspects { tree.members[member].ping.deadline = now }
    }

    static func deadline(in tree: borrowing TreeModel) -> Instant? {
        var first: Instant?
        for member in tree.members.watched { first = earliest(first, deadline(of: member, in: tree)) }
        return first
    }

    /// The members whose deadline has passed.
    static func takeFailed(in tree: inout TreeModel) -> [Int] {
        var failed: [Int] = []
        for member in tree.members.takeWatched() {
            guard let deadline = deadline(of: member, in: tree) else { continue }
            if deadline > tree.now {
                tree.members.watch(member)
            } else {
                tree.members[member].ping.cancel()
                failed.append(member)
            }
        }
        return failed
    }

    private static func deadline(of member: Int, in tree: borrowing TreeModel) -> Instant? {
        let limit = tree.configuration.absenceLimit
        return earliest(
            tree.members[member].disconnectedAt.map { $0 + limit }, tree.members[member].ping.deadline)
    }
}
