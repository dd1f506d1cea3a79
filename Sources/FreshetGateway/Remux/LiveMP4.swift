internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// The stream as fragmented MP4, for browsers.
///
/// Memory: the newest GOP, what the slowest client has not read, one fragment, and FFmpeg's own.
final class LiveMP4: RemuxJob, @unchecked Sendable {
    /// The ring holds two fragments at least, whatever the stream's own holds.
    private static let leastCapacity = 8 << 20

    /// Header and fragments.
    let ring: BroadcastRing
    let signal = StreamSignal(.stream)
    private let boxes: MP4Boxes
    private let arrivals = FragmentArrivals()
    private let notices: StreamNotices

    /// A remuxer of the stream of `board`, which is in `source`.
    init(of source: BroadcastRing, on board: StreamBoard) {
        let capacity = max(board.ringByteCount, LiveMP4.leastCapacity)
        notices = board.notices
        ring = BroadcastRing(
            capacity: capacity, policy: BufferPolicy(growth: ByteBudget(BufferPolicy.growthLimit)),
            joints: .marks)
        boxes = MP4Boxes(pieceByteLimit: capacity / 2)
        super.init(of: source)
    }

    override func makeOutput(of frames: FrameRing) throws(StageError) -> LiveOutput {
        try .mp4(of: frames, arrivals: arrivals, write: write) { [notices] in
            notices.post("stream.mp4: \($0)")
        }
    }

    override func finish() {
        super.finish()
        ring.close()
        signal.raise()
    }

    private func write(_ bytes: UnsafeRawBufferPointer) -> Bool {
        boxes.append(bytes) { piece in
            switch piece {
            case .header(let header):
                ring.setHead(header)
            case .fragment(let fragment, let isStart):
                ring.mark(
                    isStart: isStart, needsHead: true, at: MonotonicClock.now,
                    arrival: arrivals.take(isStart: isStart))
                fragment.withUnsafeBytes { ring.append($0) }
                signal.raise()
            }
        }
    }
}
