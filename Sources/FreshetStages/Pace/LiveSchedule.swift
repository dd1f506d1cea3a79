package import FreshetCore

/// Says when each packet of a live source departs: evenly by its media time, but without keeping a backlog.
///
/// A packet that arrives after its time moves the schedule back, which absorbs jitter. The schedule moves forward again
/// where packets wait longer than jitter requires, and the backlog is then sent faster than real time. For a
/// `realTime` source there is no limit to that. Any other source may be ahead on purpose, so only the time that its
/// stalls and its drift have added is taken back.
package struct LiveSchedule: Sendable {
    /// A change of the schedule that is more than jitter.
    package enum Correction: Equatable, Sendable {
        /// A packet came this much after its time.
        case stall(Nanoseconds)
        /// This much of the stream was waiting, and is sent early.
        case backlog(Nanoseconds)
    }

    package static let usualJitterLimit = Nanoseconds.milliseconds(500)
    /// Waiting that all packets of a window have in common is removed: at once above `standingLimit`, else by a
    /// thousandth of the time that passes, which receivers' clocks can follow.
    private static let usualWindow = Nanoseconds.milliseconds(2500)
    private static let standingLimit = Nanoseconds.milliseconds(50)
    /// The window for a source that has stalled again within this time after a burst.
    private static let burstWindow = Nanoseconds.seconds(30)
    /// A longer step between two packets that arrive together after a stall is time without data.
    private static let gapStep = Nanoseconds.milliseconds(100)
    /// The longest pause within a backlog, and how much of a backlog leaves in one burst.
    private static let burstLimit = Nanoseconds.milliseconds(5)

    /// A smoothed stream makes up a backlog of up to this by being an eighth faster, so that it gets no bursts again.
    private static let gentleLimit = Nanoseconds.milliseconds(1500)

    var isSmooth: Bool
    var isGentle = false
    /// Lateness above this is a stall. No packet waits longer either, unless the source comes in bursts.
    private let jitterLimit: Nanoseconds
    private let window: Nanoseconds
    private var anchor: (instant: Instant, time: MediaTime)?
    private var lastArrived = MediaTime(ticks: 0)
    private var lastDeparted: (instant: Instant, time: MediaTime)?
    /// Until then a backlog is what probing has read, and is not reported.
    private var startEnd = Instant.zero
    /// How far the schedule may move forward.
    private var debt = Nanoseconds.zero
    /// How much jitter has moved it back. Taking that back is not reported.
    private var jitter = Nanoseconds.zero
    private var lastStall: Instant?
    private var lastBurst: Instant?
    private var isBursty = false
    private var blockedSince: Instant?
    private var windowEnd = Instant.zero
    private var leastWait: Nanoseconds?
    private var drift = DriftWatch()
    private var slew = Nanoseconds.zero
    private var slewedUntil = Instant.zero

    /// A schedule without packets. Unless it `isSmooth`, the packets of a `realTime` source depart as they arrive.
    /// A `jitterLimit` above the usual one is for lateness that comes with each keyframe, which has the longer window.
    package init(isSmooth: Bool = true, jitterLimit: Nanoseconds = LiveSchedule.usualJitterLimit) {
        self.isSmooth = isSmooth
        self.jitterLimit = jitterLimit
        window =
            jitterLimit > LiveSchedule.usualJitterLimit ? LiveSchedule.burstWindow : LiveSchedule.usualWindow
    }

    /// The packet at `time` has arrived. `isBlocked` says that the queue is full, so that the source is held back.
    package mutating func arrived(_ time: MediaTime, by delivery: Delivery, now: Instant, isBlocked: Bool)
        -> Correction?
    {
        let step = time.since(lastArrived)
        lastArrived = time
        guard anchor != nil, step <= Pacer.longestGap else {
            anchor = (now, time)
            (startEnd, windowEnd) = (now + window * 3, now + window)
            return nil
        }
        if delivery == .realTime { debt = .seconds(86_400) }
        blockedSince = isBlocked ? blockedSince ?? now : nil
        let wait = scheduled(time) - now
        if wait < .zero { return fallBehind(by: .zero - wait, now: now) }
        if let lastStall, now - lastStall < LiveSchedule.gapStep, step > LiveSchedule.gapStep {
            _ = moveForward(by: min(step, wait))
            return nil
        }
        var moved = Nanoseconds.zero
        if !isBursty {
            let isStuck = now - (blockedSince ?? now) > jitterLimit
            moved = moveForward(by: isStuck ? wait : wait - jitterLimit)
            if moved > .zero, lastStall != nil { lastBurst = now }
        }
        leastWait = min(leastWait ?? wait, wait - moved)
        if isBlocked { drift = DriftWatch() }
        if now >= windowEnd { moved = moved + endWindow(of: delivery, now: now, isBlocked: isBlocked) }
        applySlew(now: now)
        jitter = jitter - moved
        guard jitter < .zero - LiveSchedule.standingLimit else { return nil }
        defer { jitter = .zero }
        return now >= startEnd ? .backlog(.zero - jitter) : nil
    }

    /// When the packet at `time`, the next to go, departs.
    package func departure(of time: MediaTime, by delivery: Delivery) -> Instant {
        let isImmediate = !isSmooth && delivery == .realTime
        let planned = isImmediate ? Instant.zero : scheduled(time)
        guard let lastDeparted else { return planned }
        if isGentle, !isImmediate, lastArrived.since(time) <= LiveSchedule.gentleLimit {
            let step = min(time.since(lastDeparted.time), LiveSchedule.gapStep)
            return max(planned, lastDeparted.instant + step * 8 / 9)
        }
        // A backlog goes out at four times its speed, and faster where it is long.
        let factor = isImmediate ? 16 : max(4, lastArrived.since(time).count / 1_000_000_000)
        let pause = min(time.since(lastDeparted.time) / factor, LiveSchedule.burstLimit)
        return max(planned, lastDeparted.instant + pause)
    }

    /// The packet at `time` has gone at `now`.
    package mutating func departed(_ time: MediaTime, by delivery: Delivery, now: Instant) {
        lastDeparted = (max(departure(of: time, by: delivery), now - LiveSchedule.burstLimit), time)
    }

    /// The first packet has not been taken yet at `now`, and the source waits: the schedule begins later.
    package mutating func postpone(now: Instant) { anchor?.instant = now }

    private func scheduled(_ time: MediaTime) -> Instant {
        anchor.map { $0.instant + time.since($0.time) } ?? .zero
    }

    private mutating func move(by duration: Nanoseconds) {
        anchor = anchor.map { ($0.instant + duration, $0.time) }
    }

    /// Moves the schedule forward by `duration`, as far as it may; returns how far.
    private mutating func moveForward(by duration: Nanoseconds) -> Nanoseconds {
        let moved = min(duration, debt)
        guard moved > .zero else { return .zero }
        move(by: .zero - moved)
        debt = debt - moved
        return moved
    }

    private mutating func fallBehind(by lateness: Nanoseconds, now: Instant) -> Correction? {
        move(by: lateness)
        (leastWait, slew) = (.zero, .zero)
        jitter = min(jitter + lateness, jitterLimit * 2)
        guard lateness > jitterLimit else { return nil }
        debt = debt + lateness
        lastStall = now
        if let lastBurst, now - lastBurst < LiveSchedule.burstWindow { isBursty = true }
        if isBursty { windowEnd = now + LiveSchedule.burstWindow }
        return .stall(lateness)
    }

    private mutating func endWindow(of delivery: Delivery, now: Instant, isBlocked: Bool) -> Nanoseconds {
        let standing = leastWait ?? .zero
        if delivery == .server { debt = debt + drift.growth(to: standing, in: window) }
        let limit = isBursty ? jitterLimit : LiveSchedule.standingLimit
        let moved = standing > limit ? moveForward(by: standing) : .zero
        drift.remove(moved)
        if moved > .zero { isBursty = false }
        // Half, so that the jitter of two windows does not swing the schedule to and fro.
        (slew, slewedUntil) = (isBlocked ? .zero : (standing - moved) / 2, now)
        leastWait = nil
        windowEnd = now + (isBursty ? LiveSchedule.burstWindow : window)
        return moved
    }

    private mutating func applySlew(now: Instant) {
        let step = min(slew, (now - slewedUntil) / 1000)
        guard step > .zero else { return }
        move(by: .zero - step)
        (slew, slewedUntil) = (slew - step, now)
    }
}

/// Finds a server whose stream runs steadily faster than real time, but less than twice as fast: a live source with a
/// wrong clock. A file comes faster, or fills the queue.
private struct DriftWatch: Sendable {
    private static let leastWindowCount = 3

    private var lastWait: Nanoseconds?
    private var windowCount = 0
    private var unreported = Nanoseconds.zero

    /// Takes the least `wait` of a window; returns how much waiting is newly known to come from drift.
    mutating func growth(to wait: Nanoseconds, in window: Nanoseconds) -> Nanoseconds {
        let growth = wait - (lastWait ?? wait)
        lastWait = wait
        guard growth > window / 1000, growth < window else {
            (windowCount, unreported) = (0, .zero)
            return .zero
        }
        windowCount += 1
        unreported = unreported + growth
        guard windowCount >= DriftWatch.leastWindowCount else { return .zero }
        defer { unreported = .zero }
        return unreported
    }

    /// The schedule has moved forward by `duration`.
    mutating func remove(_ duration: Nanoseconds) { lastWait = lastWait.map { $0 - duration } }
}
