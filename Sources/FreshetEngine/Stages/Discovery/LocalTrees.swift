internal import FreshetNet
internal import Synchronization

/// The coordinators that `tree-send` runs in this process, for `announce` and for renditions. Port and pin are known only
/// when a coordinator has started.
enum LocalTrees {
    /// One of them.
    final class Tree: Sendable {
        /// The join URL, and what a source shows beside it.
        let url: ControlURL, sourceToken: String
        /// Where the coordinator listens.
        let address: SocketAddress
        /// The renditions that are being sent. The coordinator stays for them.
        let renditionCount = Atomic(0)

        init(url: ControlURL, sourceToken: String, address: SocketAddress) {
            (self.url, self.sourceToken, self.address) = (url, sourceToken, address)
        }
    }

    private static let trees = Mutex<[[String]: Tree]>([:])

    /// The tree that was started with these `name` and `listen` parameters.
    static subscript(name name: String, listen listen: String) -> Tree? {
        get { trees.withLock { $0[[name, listen]] } }
        set { trees.withLock { $0[[name, listen]] = newValue } }
    }
}
