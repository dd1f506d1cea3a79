import Synchronization

/// An amount of memory that buffers share, in the order in which they need it.
package final class ByteBudget: Sendable {
    /// One buffer's part, which is given back with it.
    package final class Share {
        /// Its size.
        package private(set) var byteCount = 0
        private let budget: ByteBudget

        /// An empty part of `budget`.
        package init(of budget: ByteBudget) { self.budget = budget }

        deinit { budget.free.withLock { $0 += byteCount } }

        /// Raises the share to `wanted` bytes; false when the budget lacks them.
        package func raise(to wanted: Int) -> Bool { resize(to: max(wanted, byteCount)) }

        /// Gives all of the share back.
        package func release() { _ = resize(to: 0) }

        /// Raises or lowers the share to `wanted` bytes; false when the budget lacks them.
        func resize(to wanted: Int) -> Bool {
            wanted == byteCount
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
