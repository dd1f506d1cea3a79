package import FreshetCore
package import FreshetGateway
package import FreshetMedia
package import FreshetNet
internal import Synchronization

/// What the stages of a ``HostedRun`` share with the service that runs them. A stage finds it in its arguments.
package final class RunHost: Sendable {
    private struct Tree {
        weak var service: CoordinatorService?
        let local: LocalTrees.Tree
    }

    /// Where `channel-serve` puts the stream.
    let board: StreamBoard
    /// Which files the stages that are made from now on may use.
    package var fileRule: FileRule {
        get { rule.withLock { $0 } }
        set { rule.withLock { $0 = newValue } }
    }
    /// What its recordings tell viewers who rewind.
    let rewindIndex: RewindIndex?
    /// What its recordings lack.
    let gapHistory: GapHistory?
    /// What the input `publish:` reads.
    let publishPoint: PublishPoint?
    /// The name of the channel, if its viewers need a token. Its trees then admit only those.
    package var closedChannel: String? {
        get { closed.withLock { $0 } }
        set { closed.withLock { $0 = newValue } }
    }
    /// The trees that start from now on get no media that has left the source's buffers before this time.
    package var treeCutoff: Instant? {
        get { cutoff.withLock { $0 } }
        set { cutoff.withLock { $0 = newValue } }
    }
    /// The service's named sites, for its trees.
    let sites: CurrentSites?
    /// True while the source is scrambled, where a backup keeps that from the later stages.
    package var isSourceScrambled: Bool {
        get { scrambled.load(ordering: .relaxed) }
        set { scrambled.store(newValue, ordering: .relaxed) }
    }
    /// That of a cache which a stage of a tree keeps.
    let treeCacheHealth = StageHealth(.running)
    private let files = Mutex<[RecordedFile]>([])
    private let closed: Mutex<String?>
    private let cutoff = Mutex<Instant?>(nil)
    private let scrambled = Atomic(false)
    private let groups = Mutex<Set<SocketAddress>>([])
    private let rule: Mutex<FileRule>
    private let opened = Mutex<Tree?>(nil)
    private let monitor = Mutex<InterfaceMonitor?>(nil)

    /// A host whose stream goes to `board`.
    package init(
        board: StreamBoard, fileRule: FileRule, publishPoint: PublishPoint? = nil,
        closedChannel: String? = nil, sites: CurrentSites? = nil,
        rewindIndex: RewindIndex? = nil, gapHistory: GapHistory? = nil
    ) {
        self.gapHistory = gapHistory
        self.rewindIndex = rewindIndex
        self.sites = sites
        closed = Mutex(closedChannel)
        self.publishPoint = publishPoint
        self.board = board
        rule = Mutex(fileRule)
    }

    /// The multicast groups, with their ports, from which its stages have received.
    package var joinedGroups: Set<SocketAddress> { groups.withLock { $0 } }

    /// A stage receives from `address`, which may be a group.
    func noteReception(from address: SocketAddress) {
        if address.isMulticast { groups.withLock { _ = $0.insert(address) } }
    }

    /// A recording has completed `file`.
    func add(_ file: RecordedFile) { files.withLock { $0.append(file) } }

    /// The files completed since the last call.
    package func takeFiles() -> [RecordedFile] {
        files.withLock { files in
            defer { files = [] }
            return files
        }
    }

    /// A stage has opened a tree.
    func noteTree(_ service: CoordinatorService, _ local: LocalTrees.Tree) {
        opened.withLock { $0 = Tree(service: service, local: local) }
    }

    /// The tree's join URL, if a change of this host's address has changed it since the last call.
    package func takeNewJoinURL() -> String? {
        guard let tree = opened.withLock({ $0?.service == nil ? nil : $0?.local }), tree.address.isAny else {
            return nil
        }
        let mayHaveChanged = monitor.withLock { monitor in
            if let hasChanged = monitor?.drain() { return hasChanged }
            // It cannot tell what has happened since the tree was opened.
            monitor = InterfaceMonitor()
            return true
        }
        return mayHaveChanged ? tree.followAddress()?.description : nil
    }

    /// The tree that a stage has opened, while its coordinator runs.
    package var tree: (service: CoordinatorService, name: String, joinURL: String)? {
        opened.withLock { tree in
            guard let tree, let service = tree.service else { return nil }
            let url = tree.local.url
            return (service, url.name, "\(url)")
        }
    }
}
