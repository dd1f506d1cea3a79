internal import Synchronization

/// How a receiving stage leaves an input that it cannot read to a later stage, which may run on another thread.
package final class InputHandover: Sendable {
    /// What the later stage is to read.
    package enum Input: Equatable, Sendable {
        /// The URL, whose ports the receiver has closed.
        case url
        /// The receiver's socket, which stays open until the pipeline ends. The first datagram is still in it.
        case socket(Int32)
    }

    private let state = Mutex<Input?>(nil)

    /// No input has been handed over.
    package init() {}

    /// The receiver sets it before it ends.
    package var input: Input? {
        get { state.withLock { $0 } }
        set { state.withLock { $0 = newValue } }
    }
}
