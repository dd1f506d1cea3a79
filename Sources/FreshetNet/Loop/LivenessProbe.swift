import CLinux
package import FreshetCore
import Synchronization

/// Tells whether an event loop still turns: another thread asks, and the loop answers.
package final class LivenessProbe: Sendable {
    /// A question that the loop has not answered.
    package struct Silence: Sendable {
        /// When it was asked.
        package let start: Instant
        /// The kernel's number of the loop's thread; `nil` if the loop has never answered.
        package let threadID: Int32?
    }

    private let state = Mutex<(askedAt: Instant?, threadID: Int32?)>((nil, nil))

    /// A probe that nobody has asked.
    package init() {}

    /// `nil` while no answer is due.
    package var silence: Silence? {
        state.withLock { state in state.askedAt.map { Silence(start: $0, threadID: state.threadID) } }
    }

    /// Returns false if an earlier question still waits. Otherwise the caller must wake the loop.
    package func ask(at now: Instant) -> Bool {
        state.withLock { state in
            if state.askedAt != nil { return false }
            state.askedAt = now
            return true
        }
    }

    /// To be called on the loop's thread.
    package func answer() { state.withLock { $0 = (nil, $0.threadID ?? clinux_thread_id()) } }
}
