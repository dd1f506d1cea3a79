internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// Cuts a stream and its renditions into the segments of HLS.
final class LiveHLS: RemuxJob, @unchecked Sendable {
    /// What the jobs share with the ``HLSOutput``. They must not hold the output, whose release stops them.
    final class Shared: Sendable {
        let playlists = Mutex(PlaylistSet())
    }

    /// Passes a rendition's video to its segmenter, until the source's job stops it.
    private final class Variant: RemuxJob, @unchecked Sendable {
        let segmenter: VariantSegmenter

        init(of source: BroadcastRing, _ segmenter: VariantSegmenter) {
            self.segmenter = segmenter
            super.init(of: source)
        }

        override var usesHistory: Bool { true }
        override func makeOutput(of frames: FrameRing) -> LiveOutput { segmenter.makeOutput(of: frames) }

        override func finish() {
            segmenter.endVideo()
            super.finish()
        }
    }

    private let board: StreamBoard
    private let shared: Shared
    private let variants = Mutex<[Rendition: Variant]>([:])

    /// Starts to cut the stream of `board`, which is in `source`, into the `shared` playlists.
    init(of source: BroadcastRing, on board: StreamBoard, into shared: Shared) {
        self.board = board
        self.shared = shared
        super.init(of: source)
        // Renditions read their history while the source does, but the source has the first claim to memory.
        board.start(self) { _ = currentVariants() }
    }

    override var usesHistory: Bool { true }
    override var hasEnded: Bool { super.hasEnded && variants.withLock { $0.values.allSatisfy(\.hasEnded) } }

    override func makeOutput(of frames: FrameRing) throws(StageError) -> LiveOutput {
        try LiveOutput.hls(of: frames, variants: currentVariants, deliver: append) { [board] in
            board.notices.post("HLS: \($0)")
        }
    }

    override func noteUse() {
        super.noteUse()
        variants.withLock { for variant in $0.values { variant.noteUse() } }
    }

    override func finish() {
        // At the stream's end, the renditions end by themselves with their last frames.
        variants.withLock { for variant in $0.values where !variant.source.isAtEnd { variant.stop() } }
        super.finish()
    }

    private func append(_ segment: HLSSegment) {
        let end = Int((WallTime.now.nanoseconds - (output?.backlog.count ?? 0)) / 1_000_000)
        var segment = segment
        // The segmenter holds up to two segments.
        let held = Nanoseconds.milliseconds(Int64(2 * HLSSegment.targetMilliseconds))
        segment.arrival = segment.arrival ?? output.map { $0.arrival - held }
        shared.playlists.withLock {
            $0.append(segment, now: MonotonicClock.now, unixMilliseconds: end - segment.milliseconds)
        }
    }

    /// The segmenters of the renditions that there are now. It starts those that are missing.
    private func currentVariants() -> [VariantSegmenter] {
        let boards = board.renditionBoards
        return variants.withLock { variants in
            variants = variants.filter { boards[$0.key] != nil }
            for (rendition, scaled) in boards {
                if let error = variants[rendition]?.error {
                    board.notices.post("HLS of \(rendition): \(error.message)")
                }
                guard let ring = scaled.source.withLock({ $0?.ring }) else { continue }
                if let known = variants[rendition], known.source === ring,
                    known.error == nil || known.recentError != nil
                {
                    continue
                }
                let segmenter = VariantSegmenter { [shared] segment in
                    shared.playlists.withLock { $0.append(segment, of: rendition, now: MonotonicClock.now) }
                }
                let variant = Variant(of: ring, segmenter)
                variants.updateValue(variant, forKey: rendition)?.stop()
                scaled.start(variant)
            }
            return variants.values.map(\.segmenter)
        }
    }
}
