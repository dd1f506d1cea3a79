internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// A stage that receives from a relay tree, as ``CachingReceiver`` needs it.
protocol TreeMemberStage: Stage, ~Copyable {
    /// The node of the moment.
    var driver: NodeDriver? { get }
}

/// Adds the peer cache to a tree's receiving stage: storing and serving, the past, healing, and TCP where there is no UDP.
///
/// Without any of these, packets go straight from the tree to the next stage. The cache's queues are polled, so the
/// stage's two descriptors remain the tree's.
struct CachingReceiver<Tree: TreeMemberStage & ~Copyable>: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        var descriptor = Tree.descriptor
        descriptor.parameters += CacheOptions.parameters + FetchOptions.parameters
        return descriptor
    }

    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        Tree.output(of: input, arguments: arguments)
    }

    static func keepsTime(arguments: StageArguments) -> Bool { Tree.keepsTime(arguments: arguments) }

    static func heldCount(arguments: StageArguments) -> Int { Tree.heldCount(arguments: arguments) }

    /// `nil` once the tree has been left, or with `transport=tcp`.
    private var tree: Tree?
    private var isLeavingTree = false
    /// With the token. A tree's stage finds it, since a token file may be a pipe.
    private var url: ControlURL?
    private let cacheOptions: CacheOptions
    private let fetchOptions: FetchOptions
    private let gives: Bool
    private var member: CacheMember?
    private var receiver: FeedReceiver?
    private var fallback: FeedFallback?
    /// The tree's packets on their way to the receiver, or packets that the next stage does not take.
    private var batch = PacketBatch(capacity: 256)
    /// The tree's input.
    private var nothing = PacketBatch(capacity: 1)
    private var isReceiverDone = false

    init(arguments: StageArguments) throws(StageError) {
        let cacheOptions = try CacheOptions(arguments)
        let fetchOptions = try FetchOptions(arguments)
        var tree: Tree?
        var url: ControlURL?
        if fetchOptions.transport == .tcp {
            do { url = try ControlURL(arguments.text("url")) } catch { throw .usage("\(error)") }
            url = try url?.withToken(arguments)
        } else {
            tree = try Tree(arguments: arguments)
        }
        self.cacheOptions = cacheOptions
        self.fetchOptions = fetchOptions
        self.url = url
        gives = arguments.flag("give")
        if fetchOptions.transport == .auto, gives || cacheOptions.isStoring { fallback = FeedFallback() }
        self.tree = consume tree
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        try tree?.start(context: &context)
        url = url ?? (tree?.driver?.sockets.channel as? CoordinatorChannel)?.url
        let usesTree = fetchOptions.transport != .tcp
        guard let url, cacheOptions.isStoring || fetchOptions.mergesTree || !usesTree else { return }
        let cache = cacheOptions.isStoring || usesTree ? try PacketCache(cacheOptions, stream: url.name) : nil
        let member = try CacheMember(
            cacheOptions, cache: cache, url: url, role: usesTree ? .cache : .viewer, context: &context)
        self.member = member
        guard fetchOptions.mergesTree || !usesTree else { return }
        receiver = try FeedReceiver(
            fetchOptions, url: url, member: member, hasTree: usesTree, now: context.now)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        try runTree(into: &output, context: &context)
        try runFallback(isEnding: false, context: &context)
        try runReceiver(into: &output, context: &context)
        if let receiver, receiver.isTreeUseless {
            receiver.hasTree = false
            (isLeavingTree, fallback) = (true, nil)
        }
        // A tree that is about to end by itself serves its children better than one that is left.
        if receiver?.isFinished == true, tree?.driver?.node.tree?.node.finalSequence == nil {
            context.finishSource()
        }
    }

    mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        if context.isStopping { fallback = nil }
        try runFallback(isEnding: true, context: &context)
        isLeavingTree = true
        try runTree(into: &output, context: &context)
        if context.isStopping { receiver?.stop(now: context.now) }
        if tree == nil, fallback == nil { receiver?.endTree(now: context.now) }
        try runReceiver(into: &output, context: &context)
        guard tree == nil, fallback == nil, receiver?.isFinished != false else { return false }
        isReceiverDone = true
        return member?.finish(context: &context) ?? true
    }

    /// Runs the tree for one turn, and passes its packets to the cache and to the receiver or the next stage.
    private mutating func runTree(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
    {
        guard tree != nil else { return (context.isReadable, context.isControlReadable) = (false, false) }
        guard receiver != nil || !gives && member != nil else {
            let former = output.count
            try CachingReceiver.turn(
                &tree, &nothing, isLeaving: isLeavingTree, into: &output, context: &context)
            guard let member else { return }
            for index in former..<output.count { member.store(output[index]) }
            return member.member = tree?.driver?.node.tree?.node.member ?? member.member
        }
        // The receiver decides what is lost.
        let lostCount = context.counters[.lost]
        do {
            try CachingReceiver.turn(
                &tree, &nothing, isLeaving: isLeavingTree, into: &batch, context: &context)
        } catch {
            // The past does not need the tree. If the coordinator refuses altogether, the directory says so too.
            guard fetchOptions.from != nil else { throw error }
            tree = nil
            receiver?.hasTree = false
        }
        if receiver != nil { context.counters[.lost] = lostCount }
        while let packet = batch.popFirst() {
            if let receiver { receiver.takeLive(packet, now: context.now) } else { member?.store(packet) }
        }
        guard let driver = tree?.driver else { return }
        member?.member = driver.node.tree?.node.member ?? .none
        if let last = driver.node.tree?.node.finalSequence, let epoch = driver.node.tree?.node.epoch {
            receiver?.end(epoch, at: last, now: context.now)
        }
    }

    private static func turn(
        _ tree: inout Tree?, _ nothing: inout PacketBatch, isLeaving: Bool, into output: inout PacketBatch,
        context: inout StageContext
    ) throws(StageError) {
        guard !isLeaving else {
            if try tree?.finish(into: &output, context: &context) == true { tree = nil }
            return
        }
        try tree?.process(&nothing, into: &output, context: &context)
    }

    private mutating func runReceiver(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
    {
        guard let receiver, !isReceiverDone else {
            member?.serve(context: &context)
            return
        }
        if gives { return try receiver.run(into: &output, context: &context) }
        try receiver.run(into: &batch, context: &context)
        batch.removeAll()
    }

    /// Leaves the tree for a holder's feed when no UDP arrives.
    private mutating func runFallback(isEnding: Bool, context: inout StageContext) throws(StageError) {
        guard var state = fallback, let url else { return }
        let verdict = try state.run(tree?.driver, url: url, isEnding: isEnding, context: &context)
        fallback = verdict == .undecided ? state : nil
        guard verdict == .useFeed else { return }
        if member == nil {
            member = try CacheMember(cacheOptions, cache: nil, url: url, role: .viewer, context: &context)
        }
        if receiver == nil, let member {
            receiver = try FeedReceiver(
                fetchOptions, url: url, member: member, hasTree: false, now: context.now)
        }
        receiver?.takeOver(since: state.liveSince ?? context.now, wasEarly: state.wasEarly)
        isLeavingTree = true
    }

    var nextDeadline: Instant? {
        let ofTree = tree.peek { $0.nextDeadline } ?? nil
        let ofCache = isReceiverDone ? member?.deadline : receiver?.deadline ?? member?.deadline
        return earliest(earliest(ofTree, ofCache), fallback?.deadline)
    }

    var pollDescriptor: Int32 { tree.peek { $0.pollDescriptor } ?? -1 }
    var controlDescriptor: Int32 { tree.peek { $0.controlDescriptor } ?? -1 }
}

extension CircuitBreakerStage: TreeMemberStage where First: ~Copyable {}
