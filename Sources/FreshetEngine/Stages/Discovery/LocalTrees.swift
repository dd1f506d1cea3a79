internal import FreshetNet
internal import Synchronization

/// The coordinators that `tree-send` runs in this process, for `announce` and for renditions. Port and pin are known only
/// when a coordinator has started.
enum LocalTrees {
    /// One of them.
    final class Tree: Sendable {
        /// The join URL, which follows this host's address.
        var url: ControlURL { present.withLock { $0 } }
        /// What a source shows beside it.
        let sourceToken: String
        /// Where the coordinator listens.
        let address: SocketAddress
        /// The renditions that are being sent. The coordinator stays for them.
        let renditionCount = Atomic(0)
        private let present: Mutex<ControlURL>

        init(url: ControlURL, sourceToken: String, address: SocketAddress) {
            present = Mutex(url)
            self.sourceToken = sourceToken
            self.address = address
        }

        /// Returns the new URL if this host has got its address after the start, or has another one now.
        func followAddress() -> ControlURL? {
            guard address.isAny else { return nil }
            let hosts = NetworkInterface.outsideAddresses(address.family).map(\.host)
            return present.withLock { url in
                guard let host = hosts.first, !hosts.contains(url.host) else { return nil }
                url.host = host
                return url
            }
        }
    }

    private static let trees = Mutex<[[String]: Tree]>([:])

    /// The tree that was started with these `name` and `listen` parameters.
    static subscript(name name: String, listen listen: String) -> Tree? {
        get { trees.withLock { $0[[name, listen]] } }
        set { trees.withLock { $0[[name, listen]] = newValue } }
    }
}
