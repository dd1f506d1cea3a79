package import FreshetCore

/// Moves datagrams and the coordinator's messages between a ``StreamNode`` and a network.
package protocol NodeRunner: AnyObject {
    /// When ``run(into:context:)`` is due if nothing comes.
    var nextDeadline: Instant? { get }
    /// What to check when no stream has come.
    var timeoutAdvice: String { get }
    /// Gives the node what has come, and its packets to `output`. Returns and clears ``StreamNode/hasNews``.
    func run(into output: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool
    /// The same for a node that leaves. True when it has given all and is out; the coordinator's connection is closed then.
    func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError) -> Bool
    /// Lets `body` read or change the node.
    func withNode<Result>(_ body: (inout StreamNode) -> Result) -> Result
}

/// What a ``Receiver`` opens. The engine does that with sockets and threads, the simulator with virtual links. After the
/// receiver's start, no call waits.
package protocol ReceiverHost: AnyObject {
    /// A node for the stream with index `stream`; `nil` while a name is being looked up.
    func openNode(stream: Int, firstEpoch: UInt32, context: inout StageContext) throws(StageError) -> (
        any NodeRunner
    )?
    /// One more connection to the coordinator of that stream.
    func openDirectory(stream: Int, context: inout StageContext) throws(StageError) -> any CoordinatorLink
    /// The connection to holders.
    func openFeedLink() throws(StageError) -> any FeedLink
    /// The receiver's own cache.
    func openCache() throws(StageError) -> any LocalCache
}
