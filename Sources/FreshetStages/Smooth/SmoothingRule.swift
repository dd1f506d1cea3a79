import FreshetCore
import FreshetWire

/// Decides whether a stream is smoothed, from which datagram on, and with which window.
///
/// A stream needs video and a PCR. One that Freshet has remuxed is smoothed by default. Any other keeps its bytes, unless a
/// window is stated, or it is live, goes to a tree and has a burst.
struct SmoothingRule {
    private static let windows = (usual: Nanoseconds.milliseconds(700), live: Nanoseconds.milliseconds(100))

    var isForTree = false
    /// Smoothing does not begin while this is set.
    var isBypassed = false
    var detector = BurstDetector()
    private let window: Nanoseconds?
    private let delay: Nanoseconds?
    private var program = ProgramState()
    /// A PCR has passed.
    private var isRunning = false
    private var notice = BurstNotice()
    private var hasReportedPrograms = false

    /// A rule with a stated `window` or the default ones. A live stream keeps a stated `delay`.
    init(window: Nanoseconds?, delay: Nanoseconds?) {
        self.window = window
        self.delay = delay
    }

    /// True when a burst makes the stream of `info` smoothed, although it would pass bit for bit.
    func awaitsBurst(_ info: PacketInfo) -> Bool {
        window == nil && isForTree && !isBypassed && !info.isRemuxed && info.flags.delivery == .realTime
    }

    /// Passes `input` until a datagram makes `smoother` begin, and gives it to that from then on.
    mutating func move(
        _ input: inout PacketBatch, through smoother: inout Smoother?, into output: inout PacketBatch,
        context: inout StageContext
    ) {
        while smoother == nil, !output.isFull, !input.isEmpty {
            if let clock = clock(toBeginAt: input[0], context: &context) {
                let info = input[0].info
                let window = windowTicks(isLive: info.flags.delivery == .realTime)
                smoother = Smoother(
                    at: info, program: program, clock: clock, isRunning: isRunning, window: window,
                    fixedDelay: delay.map { min(window, MediaTime($0).ticks) },
                    now: context.now)
            } else if let packet = input.popFirst() {
                if packet.info.flags.contains(.hasClockReference) { isRunning = true }
                output.append(packet)
            }
        }
        guard let isLive = smoother.peek({ $0.isLive }) else { return }
        smoother?.window = windowTicks(isLive: isLive)
        smoother?.process(&input, into: &output, isFinal: false, context: &context)
    }

    private func windowTicks(isLive: Bool) -> Int64 {
        let usual = isLive && !isForTree ? SmoothingRule.windows.live : SmoothingRule.windows.usual
        return MediaTime(window ?? usual).ticks
    }

    /// The stream's clock if smoothing begins with `datagram`.
    private mutating func clock(toBeginAt datagram: borrowing Packet, context: inout StageContext)
        -> ProgramState.Clock?
    {
        let info = datagram.info
        guard window != .zero, info.flags.contains(.hasMediaTime),
            info.headerByteCount == RTPHeader.fixedByteCount
        else { return nil }
        let isWatched = awaitsBurst(info)
        guard isWatched || info.isRemuxed || window != nil else {
            if !isBypassed { notice.note(datagram, context: &context) }
            return nil
        }
        follow(datagram)
        if isWatched { detector.take(datagram) }
        guard !isBypassed, !isWatched || detector.hasBurst, program.videoPID != TSPacket.nullPID,
            let clock = program.clock
        else { return nil }
        if program.hasSeveralPrograms {
            if !exchange(&hasReportedPrograms, with: true) {
                context.report(
                    .notice(
                        "a stream with several programs is not smoothed; choose one with --streams, such as p:1"
                    ))
            }
            return nil
        }
        if isWatched {
            context.report(
                .notice(
                    "the transport stream has bursts, so it is smoothed for the relay tree and gets new PCRs; "
                        + "--smoothing 0 passes it bit for bit"))
        }
        return clock
    }

    private mutating func follow(_ datagram: borrowing Packet) {
        let bytes = datagram.bytes
        var offset = RTPHeader.fixedByteCount
        while let packet = TSPacket(parsing: bytes, at: offset) {
            _ = program.take(
                packet, bytes: bytes.extracting(offset..<offset + TSPacket.byteCount),
                at: datagram.info.mediaTime.ticks,
                isMarked: datagram.info.flags.contains(.isDiscontinuity))
            offset += TSPacket.byteCount
        }
    }
}
