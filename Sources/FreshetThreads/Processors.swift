internal import CLinux

/// The processors that this process may use.
package struct Processors: Sendable {
    /// How many threads can run at once, by the CPU affinity and the CPU quota. It is at least 1.
    package let count: Int
    /// True if the quota allows fewer than the affinity. Libraries that count processors see only the affinity.
    package let isLimitedByQuota: Bool

    /// The processors of a process whose affinity has `affinityCount`, and whose quota allows `quota`.
    package init(affinityCount: Int, quota: Int?) {
        count = max(1, min(affinityCount, quota ?? .max))
        isLimitedByQuota = count < affinityCount
    }

    /// This process's, as they were at the first use.
    package static let available = Processors(
        affinityCount: Int(clinux_affinity_count()), quota: ControlGroups().processorLimit)
}
