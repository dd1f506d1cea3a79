internal import FreshetNet
internal import Synchronization

/// The join URLs of the coordinators that `tree-send` runs in this process, for `announce`. Port and pin are known only
/// when a coordinator has started.
enum LocalTrees {
    private static let urls = Mutex<[[String]: ControlURL]>([:])

    /// The join URL of the tree that was started with these `name` and `listen` parameters.
    static subscript(name name: String, listen listen: String) -> ControlURL? {
        get { urls.withLock { $0[[name, listen]] } }
        set { urls.withLock { $0[[name, listen]] = newValue } }
    }
}
