internal import Glibc
internal import Synchronization

/// The process groups of the programs that this process has started, and that may still have members.
package enum ProcessGroups {
    private static let groups = Mutex<Set<pid_t>>([])
    private static let pollMicroseconds: UInt32 = 5000
    /// The polls from SIGTERM to SIGKILL, which take a second.
    private static let pollLimit = 200

    static func add(_ group: pid_t) { groups.withLock { _ = $0.insert(group) } }

    /// True while `group` has a member. It reaps the members that are children of this process. Those include orphans,
    /// if this is the first process of a container.
    static func hasMembers(_ group: pid_t) -> Bool {
        while waitpid(-group, nil, WNOHANG) > 0 {}
        if kill(-group, 0) == 0 { return true }
        remove(group)
        return false
    }

    /// Sends SIGTERM to the groups `ending`, and SIGKILL to what is left of them after a second.
    static func end(_ ending: Set<pid_t>) {
        for group in ending { kill(-group, SIGTERM) }
        var left = ending.filter(hasMembers)
        for _ in 0..<pollLimit where !left.isEmpty {
            usleep(pollMicroseconds)
            left = left.filter(hasMembers)
        }
        for group in left {
            kill(-group, SIGKILL)
            while waitpid(-group, nil, 0) > 0 {}
            remove(group)
        }
    }

    /// Ends all groups. The process calls this before it exits, when their owners may still exist.
    package static func endAll() { end(groups.withLock { $0 }) }

    static func remove(_ group: pid_t) { groups.withLock { _ = $0.remove(group) } }
}
