internal import FreshetCore

/// The kernel's buffer of a node's media sockets: how long packets may wait there, and what an overflow means.
///
/// An overflow while packets waited is the receiver's own fault, and ends the waiting. Only one without waiting shows that
/// the buffer is too small.
struct ReceiveBuffer {
    var headroom: BufferHeadroom
    /// What the kernel has granted, and what was requested.
    private let byteCount: Int
    private let wantedByteCount: Int
    private var dropCount = 0
    /// When packets last waited on purpose.
    private var lastWait: Instant?
    private var isReported = false

    /// The kernel tells of an overflow with the next datagram, which may come this much later.
    private static let reportDelay = Nanoseconds.seconds(1)

    init(byteCount: Int, wantedByteCount: Int) {
        headroom = BufferHeadroom(bufferByteCount: byteCount)
        self.byteCount = byteCount
        self.wantedByteCount = wantedByteCount
    }

    /// How long the next read may wait, up to `wanted`; zero if each packet must be read when it comes.
    mutating func interval(upTo wanted: Nanoseconds, now: Instant) -> Nanoseconds {
        let interval = headroom.interval(upTo: wanted, now: now)
        if interval > .zero { lastWait = now }
        return interval
    }

    /// Looks at the overflows after a turn.
    @inline(__always)
    mutating func check(context: inout StageContext) {
        if context.counters[.kernelDrops] != dropCount { noteOverflow(context: &context) }
    }

    private mutating func noteOverflow(context: inout StageContext) {
        dropCount = context.counters[.kernelDrops]
        if let lastWait, context.now - lastWait < ReceiveBuffer.reportDelay {
            return headroom.noteOverflow(now: context.now)
        }
        guard byteCount < wantedByteCount, !exchange(&isReported, with: true) else { return }
        context.report(
            .notice(
                "packets were lost because the kernel limits the receive buffer to \(byteCount) bytes; "
                    + "run: sysctl -w net.core.rmem_max=\(wantedByteCount)"))
    }
}
