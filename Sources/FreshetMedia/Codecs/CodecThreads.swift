import FreshetThreads

/// How many threads a video codec gets.
enum CodecThreads {
    /// FFmpeg's own choice goes no higher, and some codecs warn of more.
    private static let limit = 16

    /// The `thread_count` that uses all of `processors`. With 0 the codec chooses, which follows the CPU affinity but
    /// no quota.
    static func count(for processors: Processors = .available) -> Int32 {
        processors.isLimitedByQuota ? Int32(min(processors.count, limit)) : 0
    }
}
