internal import Synchronization

/// What a channel's HTTP buffer keeps beside the newest GOP, and how far it may grow for that.
package struct BufferPolicy: Sendable {
    /// No buffer grows beyond this. That holds a GOP of 8 s at 20 Mbit/s.
    package static let growthLimit = 32 << 20

    /// Pays for the history with which the first HLS player starts; `nil` to keep none.
    package var history: ByteBudget?
    /// Pays for what a long GOP and the history need beyond the buffer's size; `nil` for a fixed size.
    package var growth: ByteBudget?

    /// A policy with these budgets.
    package init(history: ByteBudget? = nil, growth: ByteBudget? = nil) {
        self.history = history
        self.growth = growth
    }
}

/// An amount of memory that buffers share, in the order in which they need it.
package final class ByteBudget: Sendable {
    /// One buffer's part, which is given back with it.
    final class Share {
        private(set) var byteCount = 0
        private let budget: ByteBudget

        init(of budget: ByteBudget) { self.budget = budget }

        deinit { budget.free.withLock { $0 += byteCount } }

        /// Raises the share to `wanted` bytes; false when the budget lacks them.
        func raise(to wanted: Int) -> Bool {
            wanted <= byteCount
                || budget.free.withLock { free in
                    guard wanted - byteCount <= free else { return false }
                    free -= wanted - byteCount
                    byteCount = wanted
                    return true
                }
        }
    }

    private let free: Mutex<Int>

    /// A budget of `byteCount` bytes.
    package init(_ byteCount: Int) { free = Mutex(byteCount) }
}
