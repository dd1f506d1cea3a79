import FreshetCore
import Synchronization

/// The group memberships of all sockets of this process.
///
/// The kernel sends an IGMP or MLD report only when the host's own membership changes (RFC 3376 §5.1). So a switch that
/// has forgotten a group learns of it again only if all sockets leave that group together.
enum MembershipTable {
    private struct Key: Hashable {
        let group: SocketAddress
        let interfaceIndex: UInt32

        init(_ membership: MulticastMembership) {
            group = membership.group.with(port: 0)
            interfaceIndex = membership.interfaceIndex
        }
    }

    private struct Group {
        /// By the descriptors of their sockets.
        var members: [Int32: MulticastMembership] = [:]
        /// The open sockets that have joined, also those that have left for a moment to join again.
        var sockets: Set<Int32> = []
        var lastRenewal: Instant?
    }

    private struct State {
        var groups: [Key: Group] = [:]
        var keys: [Int32: Set<Key>] = [:]

    }

    /// The least time between two renewals of a group, and the time for which a packet shows that a membership works.
    private static let interval = Nanoseconds.seconds(2)
    private static let state = Mutex(State())

    /// The socket `number` has joined.
    static func add(_ membership: MulticastMembership, of number: Int32) {
        state.withLock { state in
            state.groups[Key(membership), default: Group()].members[number] = membership
            state.groups[Key(membership)]?.sockets.insert(number)
            state.keys[number, default: []].insert(Key(membership))
        }
    }

    /// The socket `number` is about to leave.
    static func remove(_ membership: MulticastMembership, of number: Int32) {
        state.withLock { $0.groups[Key(membership)]?.members[number] = nil }
    }

    /// The socket `number` is about to be closed.
    static func removeAll(of number: Int32) {
        state.withLock { state in
            for key in state.keys.removeValue(forKey: number) ?? [] {
                state.groups[key]?.members[number] = nil
                state.groups[key]?.sockets.remove(number)
                if state.groups[key]?.sockets.isEmpty == true { state.groups[key] = nil }
            }
        }
    }

    /// True when the socket `number` has joined a group.
    static func has(_ number: Int32) -> Bool { state.withLock { $0.keys[number] != nil } }

    /// Makes the sockets in the group of `silent` leave together and join again. A socket that receives media stays.
    static func renew(_ silent: MulticastMembership, now: Instant) {
        func isRecent(_ instant: Instant?) -> Bool { instant.map { now - $0 < interval } ?? false }
        state.withLock { state in
            guard let group = state.groups[Key(silent)], group.members.count > 1, !isRecent(group.lastRenewal)
            else { return }
            let working = group.members.values.filter { isRecent($0.activity.lastMedia) }.map(\.source)
            let idle = group.members.filter { !working.contains($0.value.source) }
            for (number, member) in idle { try? member.change(number, isJoin: false) }
            for (number, member) in idle {
                try? member.change(number, isJoin: true)
                member.block(number)
            }
            // A socket that another thread is joining just now may have held the group. That thread renews next.
            if group.members.count == group.sockets.count { state.groups[Key(silent)]?.lastRenewal = now }
        }
    }

    /// True when the kernel counts more sockets in the group of `membership` than this process has there.
    static func isHeldElsewhere(_ membership: MulticastMembership) -> Bool {
        let key = Key(membership)
        func ownCount() -> Int { state.withLock { $0.groups[key]?.sockets.count ?? 0 } }
        // Other threads may join or leave while the kernel's table is read.
        let countBefore = ownCount()
        let hostCount = key.group.family == .ipv4 ? igmpUserCount(key) : mldUserCount(key)
        return hostCount > max(countBefore, ownCount())
    }

    /// The line of an interface is followed by an indented line for each group, which is a number in host byte order.
    private static func igmpUserCount(_ key: Key) -> Int {
        let group = UInt32(truncatingIfNeeded: key.group.mapped.low).bigEndian
        var interfaceIndex: UInt32?
        for line in KernelFile.text(of: "/proc/net/igmp").split(separator: "\n") {
            let fields = line.split(maxSplits: 2, whereSeparator: \.isWhitespace)
            guard fields.count > 1 else { continue }
            if line.first != "\t" {
                interfaceIndex = UInt32(fields[0])
            } else if interfaceIndex == key.interfaceIndex, UInt32(fields[0], radix: 16) == group {
                return Int(fields[1]) ?? 0
            }
        }
        return 0
    }

    /// Each line has an interface's index and name, a group, and the number of its users.
    private static func mldUserCount(_ key: Key) -> Int {
        let group = UInt128(key.group.mapped.high) << 64 | UInt128(key.group.mapped.low)
        for line in KernelFile.text(of: "/proc/net/igmp6").split(separator: "\n") {
            let fields = line.split(separator: " ")
            if fields.count > 3, UInt32(fields[0]) == key.interfaceIndex,
                UInt128(fields[2], radix: 16) == group
            {
                return Int(fields[3]) ?? 0
            }
        }
        return 0
    }
}
