package import FreshetCore
import Synchronization

/// When a group membership last brought media. Its socket's thread writes it, and any thread reads it.
package final class MembershipActivity: Sendable {
    private let nanoseconds = Atomic<Int64>(.min)

    /// `nil` before the first packet.
    package var lastMedia: Instant? {
        let count = nanoseconds.load(ordering: .relaxed)
        return count == .min ? nil : .zero + Nanoseconds(count)
    }

    /// Media has come at `now`.
    package func noteMedia(at now: Instant) {
        nanoseconds.store((now - Instant.zero).count, ordering: .relaxed)
    }
}
