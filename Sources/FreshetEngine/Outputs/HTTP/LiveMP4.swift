internal import FreshetCore
internal import FreshetMedia

/// The stream as fragmented MP4, for browsers.
///
/// Memory: a ring of `capacity` bytes, one fragment of up to half as many, and FFmpeg's own.
final class LiveMP4: RemuxThread, @unchecked Sendable {
    /// Header and fragments.
    let ring: BroadcastRing
    private let boxes: MP4Boxes
    private let waker: ServerWaker

    /// A remuxer of `source`, whose thread starts now; `waker` is used when there is more for readers.
    init(of source: BroadcastRing, capacity: Int, waker: ServerWaker) {
        self.waker = waker
        ring = BroadcastRing(capacity: capacity, joints: .marks)
        boxes = MP4Boxes(pieceByteLimit: capacity / 2)
        super.init(of: source)
    }

    override func remux() throws(StageError) { try LiveRemuxer.run(self) }

    override func finish() {
        super.finish()
        ring.close()
        waker.wake()
    }

    override func write(_ bytes: UnsafeRawBufferPointer) -> Bool {
        boxes.append(bytes) { piece in
            switch piece {
            case .header(let header):
                ring.setHead(header)
            case .fragment(let fragment, let isStart):
                ring.mark(isStart: isStart, needsHead: true)
                fragment.withUnsafeBytes { ring.append($0) }
                waker.wake()
            }
        }
    }
}
