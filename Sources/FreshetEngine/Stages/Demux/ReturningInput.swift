internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// A medium that may be opened again when it has ended or broken off: a server that restarts, a camera that was unplugged.
/// While it is not there it is tried again, soon at first, then every few seconds. A listener whose publisher has left
/// listens again at once.
struct ReturningInput: ~Copyable {
    private static let waits = Nanoseconds.milliseconds(250)...Nanoseconds.seconds(5)
    private static let noticeInterval = Nanoseconds.milliseconds(20)
    /// SRT ends in the same way when its peer closes, and when that has been silent for five seconds.
    private static let srtDeathSilence = Nanoseconds.seconds(4)

    /// Its duration is what is left to play.
    private var options: MediaInput.Options
    var returns: Bool
    private let isHosted: Bool
    private let srtLog: SRTLog?
    private let listener: RTMPListener?
    /// Only for a source that is kept open and can be asked again: not a listener or a pipe.
    private let watch: TrackWatch?
    private var medium: MediaInput?
    /// True when the last read gave nothing because nothing came within its short wait: read again.
    private(set) var isIdle = false
    /// While the medium is not there: when it is tried next.
    private var retryTime: Instant?
    /// While a playlist waits: when it is read next.
    private var pauseEnd: Instant?
    /// When the duration is over by the clock, which counts while the medium gives nothing.
    private var endTime: Instant?
    private var wait = Doubling(waits)
    private var attemptStart = Instant.zero
    /// Somebody was told that the medium is not there.
    private var isMissed = false
    /// When the turn began in which it has last given a packet.
    private var lastGiven = Instant.zero
    /// Live HLS or DASH has ended. Its manifest goes on listing the last segments, until the next stream begins.
    private var hasManifestEnded = false

    /// What `options` open; opens nothing yet. Without `returns` its end is the end.
    init(_ options: MediaInput.Options, returns: Bool, isHosted: Bool = false, listener: RTMPListener? = nil)
    {
        self.listener = listener
        self.options = options
        self.returns = returns
        self.isHosted = isHosted
        srtLog = FFmpegURL.log(for: options.location)
        let location = options.location
        let canReopen =
            location.contains("://") ? !URLParts.isListener(location) : MediaInput.isFile(location)
        watch = canReopen && (returns || isHosted) ? TrackWatch() : nil
    }

    /// When to read again, if the last read has given nothing for now.
    var deadline: Instant? { retryTime ?? pauseEnd }

    /// True while a source that may be live is open.
    var isFromNetwork: Bool {
        switch medium {
        case .some(let medium): medium.delivery.isFromNetwork
        case .none: false
        }
    }

    /// Opens the medium; waits for a server.
    mutating func open(context: inout StageContext) throws(StageError) {
        attemptStart = MonotonicClock.now
        options.position = context.position
        options.gaps = context.gaps
        if options.timeout == nil, returns || isHosted {
            options.patience = ConnectionPatience(awaitsCaller: URLParts.isListener(options.location))
        }
        defer {
            listener?.report(to: &context)
            options.playlistRestart = nil
        }
        do throws(StageError) {
            try listener?.listen()
            try SRTLog.capture(in: srtLog, endingWaits: true) { () throws(StageError) in
                medium = try MediaInput(options)
            }
            if hasManifestEnded, medium?.timing == .stored { throw .failure("\(options.name) has ended") }
            hasManifestEnded = false
            if let watch { medium?.setWatch(watch) }
            if let timing = medium?.timing { context.gaps?.timing = timing }
            (retryTime, lastGiven) = (nil, MonotonicClock.now)
        } catch {
            // The wait was ended to report why no stream arrives. It then begins again.
            guard srtLog?.hasUrgentNotice == true || error.message == PublishPoint.endedWait.message else {
                return try miss(error, wasOpen: false, context: &context)
            }
            reportSRTNotices(context: &context)
            retryTime = context.now
        }
    }

    private func reportSRTNotices(context: inout StageContext) {
        guard let srtLog, srtLog.hasNotices else { return }
        for notice in srtLog.takeNotices() { context.report(.notice("\(options.location): \(notice)")) }
    }

    /// The same as ``MediaInput/read(into:context:)``; gives nothing while the medium is not there.
    mutating func read(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        reportSRTNotices(context: &context)
        defer { listener?.report(to: &context) }
        if isOverByClock(context: context) { return false }
        if let retryTime {
            if srtLog != nil || options.publishPoint != nil, !context.events.isEmpty {
                // A listener may wait for ever, so the loop must take its notices first.
                self.retryTime = max(retryTime, context.now + ReturningInput.noticeInterval)
            } else if context.now >= retryTime {
                try open(context: &context)
            }
            if self.retryTime != nil { return true }
        }
        do throws(StageError) {
            let formerGiven = lastGiven
            if try readMedium(into: &output, context: &context) { return true }
            let isOver = medium?.isFinite == true || options.duration == .zero
            if isOver || context.isStopping || MediaInterrupt.isRequested { return false }
            let isSRT = options.location.hasPrefix("srt:")
            let silence = MonotonicClock.now - formerGiven
            let hasDied = isSRT && silence >= ReturningInput.srtDeathSilence
            guard returns else {
                if hasDied { context.gaps?.report(.cut, before: .distantFuture, length: silence) }
                return false
            }
            hasManifestEnded = medium?.timing == .segmented
            try miss(
                .failure("\(options.name) has ended"), wasOpen: true,
                isInOrder: hasManifestEnded || isSRT && !hasDied,
                context: &context)
        } catch {
            if options.playlistRestart != nil {
                reopen(because: error.message, context: &context)
            } else {
                try miss(error, wasOpen: true, context: &context)
            }
        }
        return true
    }

    /// Shortens the duration by the time that the medium is away; true when nothing is left of it.
    private mutating func isOverByClock(context: borrowing StageContext) -> Bool {
        guard let duration = options.duration, retryTime == nil || isMissed else { return false }
        let endTime = endTime ?? context.now + duration
        self.endTime = endTime
        guard isMissed || context.problem != nil else { return false }
        let left = min(duration, endTime - context.now)
        options.duration = left
        medium?.shorten(to: left)
        return left <= .zero
    }

    private mutating func readMedium(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        guard var medium = medium.take() else { return false }
        isIdle = false
        let given = output.count
        let hasMore: Bool
        do throws(StageError) { hasMore = try medium.read(into: &output, context: &context) } catch {
            (options.playlistRestart, options.duration) = (medium.playlistRestart, medium.remaining)
            throw error
        }
        isIdle = medium.isIdle
        pauseEnd = medium.retryTime
        if let watch { options.patience?.isVideoAlone = watch.isVideoAlone }
        options.duration = medium.remaining
        self.medium = consume medium
        if output.count > given, pauseEnd == nil { greet(context: &context) }
        if hasMore, let stop = watch?.takeStop() {
            context.gaps?.report(.outage, before: MonotonicClock.now)
            reopen(because: "\(options.location): \(stop)", context: &context)
        }
        return hasMore
    }

    private mutating func reopen(because reason: String, context: inout StageContext) {
        context.report(.notice("\(reason); reopening it"))
        medium = nil
        retryTime = context.now
    }

    private mutating func miss(
        _ reason: StageError, wasOpen: Bool, isInOrder: Bool = false, context: inout StageContext
    )
        throws(StageError)
    {
        // What is wrong with the command does not become right by waiting.
        guard returns, reason.kind == .failure else { throw reason }
        if !isMissed {
            context.report(.notice("\(reason.message); waiting for it"))
            let hasLeft = options.publishPoint?.status.hasEndedInOrder ?? isInOrder
            context.gaps?.report(hasLeft ? .pause : .outage, before: MonotonicClock.now)
        }
        isMissed = true
        // It is no fault that a publisher leaves.
        if options.publishPoint == nil, !wasOpen { context.problem = reason.message }
        medium = nil
        let duration = MonotonicClock.now - attemptStart
        let hadPublisher = wasOpen || listener?.isListening == true
        // A channel's publish point has no port that could fail, and each attempt waits for a publisher.
        if options.location == PublishPoint.channelLocation
            || ListenerRetry.isImmediate(options.location, hadPublisher: hadPublisher, duration: duration)
        {
            retryTime = context.now
            wait.reset()
            return
        }
        retryTime = context.now + wait.next()
    }

    private mutating func greet(context: inout StageContext) {
        wait.reset()
        lastGiven = context.now
        if isMissed { context.report(.notice("\(options.name) is there again")) }
        isMissed = false
        context.problem = nil
    }
}
