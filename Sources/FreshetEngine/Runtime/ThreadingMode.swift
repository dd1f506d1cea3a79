/// On how many threads a pipeline runs. The same code runs on all.
public enum ThreadingMode: String, Sendable, CaseIterable {
    /// On the caller's thread, as in ``Engine/run(_:)``. A stage that blocks stalls everything.
    case inline
    /// On one thread beside the caller's. A stage that blocks stalls the other stages.
    case shared
    /// Each run of stages that may block (FFmpeg, disk, programs) on a thread of its own behind a bounded
    /// ring; the rest on one thread. The default.
    case split
}

/// How an engine runs a pipeline.
public struct EngineOptions: Sendable {
    /// On how many threads.
    public var threads = ThreadingMode.split
    /// Seeds every random choice of the run; `nil` draws one from the operating system.
    public var seed: UInt64?
    /// The most packets alive in the network loop at once, beside those that stages hold back
    /// (``Stage/heldCount(arguments:)``). Each takes 2176 bytes; memory is touched only as far as it is used.
    public var packetLimit = 16_384
    /// The most packets alive in a blocking stage's thread.
    public var blockingPacketLimit = 512
    /// How many packets a ring between two threads holds; a power of two.
    public var ringCapacity = 512
    /// How many packets move between two stages at once: what a message of the kernel carries, and what its caches keep.
    public var batchCapacity = 48
    /// The same behind a stage that keeps time, which may release a large batch at once.
    public var timedBatchCapacity = 192
    /// The events include the stages' status lines.
    package var reportsStatus = false

    /// The defaults.
    public init() {}
}
