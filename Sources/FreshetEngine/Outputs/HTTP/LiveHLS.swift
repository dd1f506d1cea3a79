internal import FreshetCore
internal import FreshetMedia

/// Cuts a stream into the segments of HLS, on a thread of its own.
final class LiveHLS: RemuxThread, @unchecked Sendable {
    private let deliver: @Sendable (HLSSegment) -> Void
    private let report: @Sendable (String) -> Void

    /// A segmenter of `source`, whose thread starts now and calls `deliver` and `report`.
    init(
        of source: BroadcastRing, backlog: Nanoseconds, deliver: @escaping @Sendable (HLSSegment) -> Void,
        report: @escaping @Sendable (String) -> Void
    ) {
        self.deliver = deliver
        self.report = report
        super.init(of: source, backlog: backlog)
    }

    /// Players get the last frames before an outage while they still have some to play.
    override var pauseTimeout: Nanoseconds? { .seconds(3) }

    override func remux() throws(StageError) {
        let segmenter = try HLSSegmenter(deliver: deliver, report: report)
        repeat { try segmenter.run(self) } while isPaused
    }
}
