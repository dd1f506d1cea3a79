import FreshetCore
import FreshetWire

/// Remultiplexes the RTP packets of a transport stream so that its video has no bursts.
///
/// ```
///  datagrams ──▶ buffer ──▶ intervals between PCRs ──▶ TS packets ──▶ datagrams with new media times
/// ```
///
/// An interval is planned once the input is far enough: by the look-ahead for a file, and to the interval's end for a live
/// stream. While the input pauses, the intervals go on in real time.
struct Smoother: ~Copyable {
    /// The input may pause for so long before the intervals go on without it.
    private static let pauseLimit = Nanoseconds.milliseconds(80)
    /// The audio that a live stream's delay holds waits longer, since a keyframe that is slow to come needs that delay.
    private static let livePauseLimit = Nanoseconds.milliseconds(300)
    /// After so long a pause, a datagram that is not full is given, and then all that is held.
    private static let flushLimit = Nanoseconds.milliseconds(250)
    private static let idleLimit = Nanoseconds.seconds(2)
    /// A live stream's PCRs that follow each other more closely share an interval.
    private static let shortestInterval = 5 * SmoothingLimits.millisecond

    private var buffer: SmoothingBuffer
    private var writer: IntervalWriter?
    private var datagrams: SmoothedDatagrams
    private var source: SourceWatch
    private var live: LiveDelay
    private let clock: ProgramState.Clock
    private let tables: ProgramReader
    private let start: Int64
    /// How far the first PCR may be moved back, so that the first keyframe has its window too.
    private let leadInLimit: Int64
    /// When the input last kept up, and the media time that had left by then.
    private var progress: (instant: Instant, departure: Int64)
    private var lastInput: Instant
    /// The output or the pool has no space, so there is nothing to wake up for.
    private var isBlocked = false
    private var isFinished = false

    /// A smoother that begins with the datagram of `info`. `program` has seen that datagram, and has `clock`.
    /// A stream that `isRunning` has had PCRs before.
    init(
        at info: PacketInfo, program: ProgramState, clock: ProgramState.Clock, isRunning: Bool, window: Int64,
        fixedDelay: Int64?, now: Instant
    ) {
        start = info.mediaTime.ticks
        buffer = SmoothingBuffer(program: program, window: window, start: start)
        datagrams = SmoothedDatagrams(replacing: info)
        source = SourceWatch(info.flags.delivery, time: start, now: now)
        live = LiveDelay(fixed: fixedDelay)
        self.clock = clock
        tables = program.reader
        // Some players cannot follow a PCR that wraps at once.
        leadInLimit = isRunning ? 0 : max(0, start + clock.offset)
        progress = (now, start)
        lastInput = now
    }

    /// By how many ticks the PCR is behind the media time of the datagrams.
    var delay: Int64 { writer?.delay ?? 0 }

    /// True when frames can only be delayed.
    var isLive: Bool { source.isLive }

    /// How far a frame may be moved, in ticks of 27 MHz.
    var window: Int64 {
        get { buffer.window }
        set { buffer.window = newValue }
    }

    /// When ``process(_:into:isFinal:context:)`` is due without new input.
    var nextDeadline: Instant? {
        if isBlocked { return nil }
        if writer == nil { return source.startDeadline }
        return earliest(intervalDeadline, datagrams.count > 0 ? lastInput + Smoother.flushLimit : nil)
    }

    /// When the next interval is planned if no input comes.
    private var intervalDeadline: Instant? {
        guard let time = writer?.time, let departure = writer?.departure, !buffer.isEmpty else { return nil }
        let hasVideo = buffer.video.schedule.packetCount(ofFirst: 2) > 0
        // The clock must not pass audio that is still to come.
        let isKnown = time < buffer.end || time <= buffer.others.lastTime ?? .min
        guard isKnown || hasVideo && !buffer.hasAudio else { return lastInput + Smoother.idleLimit }
        let sent = MediaTime(ticks: departure).since(MediaTime(ticks: progress.departure))
        return progress.instant + (isLive && !hasVideo ? Smoother.livePauseLimit : Smoother.pauseLimit) + sent
    }

    /// Takes what it needs of `input`, and gives what is planned. If the input `isFinal`, returns true once all is given.
    @discardableResult
    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, isFinal: Bool, context: inout StageContext
    ) -> Bool {
        if exchange(&isBlocked, with: false) { noteProgress(now: context.now) }
        while true {
            isBlocked = !write(into: &output, context: &context)
            if isBlocked { break }
            let hasEnded = isFinal && input.isEmpty
            if hasEnded, !exchange(&isFinished, with: true) { buffer.finish() }
            if let duration = readyDuration(hasEnded: hasEnded, now: context.now) {
                plan(duration)
                noteProgress(now: context.now)
            } else if let datagram = input.popFirst() {
                take(datagram, context: &context)
            } else if let deadline = intervalDeadline, deadline <= context.now {
                if context.now - lastInput >= Smoother.idleLimit { buffer.video.close() }
                plan(SmoothingLimits.interval)
            } else {
                let mustFlush = hasEnded || context.now - lastInput >= Smoother.flushLimit
                isBlocked = mustFlush && !datagrams.flush(into: &output)
                break
            }
        }
        source.note(isBlocked: isBlocked && !input.isEmpty, now: context.now)
        return !isBlocked
    }

    private mutating func noteProgress(now: Instant) { progress = (now, writer?.departure ?? start) }

    private mutating func take(_ datagram: borrowing Packet, context: inout StageContext) {
        buffer.isAhead = !isLive
        let info = datagram.info
        let bytes = datagram.bytes
        var offset = Int(info.headerByteCount)
        var count = 0
        while count < 7, offset + TSPacket.byteCount <= bytes.byteCount,
            buffer.take(bytes.extracting(offset..<offset + TSPacket.byteCount), of: info)
        {
            offset += TSPacket.byteCount
            count += 1
        }
        if offset < bytes.byteCount { context.counters.add(.malformed) }
        datagrams.size = max(datagrams.size, count)
        lastInput = context.now
        if isLive { progress = (context.now, buffer.end) }
    }

    /// The duration of the next interval, if the input is far enough to plan it.
    private mutating func readyDuration(hasEnded: Bool, now: Instant) -> Int64? {
        let interval = SmoothingLimits.interval
        let isPressed = hasEnded || buffer.isFull
        let isAhead = buffer.end - (writer?.time ?? start) >= SmoothingLimits.lookAhead + window
        if writer == nil {
            guard source.mayBegin(at: buffer.end, isEnough: isAhead || isPressed, now: now) else {
                return nil
            }
            writer = IntervalWriter(
                clock: clock, tables: tables, start: start, delay: min(leadIn, leadInLimit))
            noteProgress(now: now)
            // The first tables go before the first interval.
            return 0
        }
        if isPressed, !buffer.isEmpty || !buffer.boundaries.isEmpty { return interval }
        guard isLive, let departure = writer?.departure else { return isAhead ? interval : nil }
        let ready = (buffer.end - departure >= interval ? buffer.end : buffer.lastReference) - departure
        return ready >= Smoother.shortestInterval ? ready / ((ready + interval - 1) / interval) : nil
    }

    /// How long before the input's first PCR the stream begins: as long as its first frames need at the mean rate.
    private var leadIn: Int64 {
        let limit = min(window, SmoothingLimits.longestFrame - SmoothingLimits.interval)
        let rate = buffer.videoRate.perTick
        let wanted =
            isLive ? live.fixed : buffer.video.schedule.lateness(atRate: rate, from: start, limit: limit)
        return max(0, min(wanted ?? 0, limit))
    }

    private mutating func plan(_ duration: Int64) {
        guard duration > 0, let delay = writer?.delay, var interval = writer?.nextInterval(in: &buffer) else {
            return
        }
        if isLive {
            interval.duration = duration
            live.plan(&interval, in: buffer, delay: delay)
        } else {
            interval.followShortestPath(in: buffer, phase: datagrams.count, size: datagrams.size)
        }
        // The video of a live stream has gone already, so there the last audio goes a little early instead.
        if isFinished, isLive, delay >= SmoothingLimits.longestFrame, buffer.boundaries.isEmpty,
            buffer.end - interval.end <= SmoothingLimits.margin
        {
            interval.otherCount = buffer.others.count
        }
        interval.overdueCount = min(interval.otherCount, buffer.others.count(before: interval.start))
        writer?.begin(interval)
    }

    /// Gives the packets that are planned. False when not all of them found space.
    private mutating func write(into output: inout PacketBatch, context: inout StageContext) -> Bool {
        guard var writer = self.writer.take() else { return true }
        defer { self.writer = writer }
        while writer.hasPacket(in: &buffer) {
            let isWritten = datagrams.append(into: &output, context: &context) {
                writer.writeNext(from: &buffer, into: &$0)
            }
            if !isWritten { return false }
        }
        return true
    }
}
