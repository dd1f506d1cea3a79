package import FreshetCore

/// Keeps a player on the screen's clock. It is told by how much the player is ahead, and sets the player's controls.
///
/// A small error is trimmed by a PI controller, with a change of speed that nobody hears. A large one is a jump: a player
/// that is ahead pauses for just that time, and one that is behind plays fast without sound. From far behind, it loads
/// the stream again at the newest keyframe.
package struct PlayerController: Sendable {
    /// What the player must do now.
    package struct Controls: Equatable, Sendable {
        /// True while it must stand still.
        package var isPaused = true
        /// True while it must be silent.
        package var isMuted = false
        /// 1 is the stream's own speed.
        package var speed = 1.0

        /// The controls with which a player is started.
        package static var initial: Controls { Controls() }
    }

    /// What the user should know, or the player's feed must do.
    package enum Event: Equatable, Sendable {
        /// The player must load the stream again; ``noteLoad()`` follows.
        case reload
        /// The player's timestamps have nothing to do with the clock, so it is left to itself.
        case unrelatedTimestamps
        /// The player cannot catch up, so it is kept this much behind for a while.
        case fallsBehind(Nanoseconds)
    }

    private enum Phase: Equatable {
        /// The player is paused, and has not yet told its position.
        case loading
        /// It pauses or plays fast until then.
        case jumping(until: Instant)
        /// Its buffers still hold what it has played before.
        case settling(until: Instant)
        case following
        case free
    }

    /// 0.5 % of speed change the pitch by a twelfth of a semitone.
    private static let trimLimit = 0.005
    /// The change of speed for a second of error, and for a second of error that has lasted a second.
    private static let proportionalGain = 0.7
    private static let integralGain = 0.1
    /// Larger errors are a jump. The smaller limit holds after a jump, until the player has been in step for a while.
    private static let tolerance = Nanoseconds.milliseconds(40)
    private static let fineTolerance = Nanoseconds.milliseconds(15)
    private static let fineDuration = Nanoseconds.seconds(1)
    private static let settlingDuration = Nanoseconds.milliseconds(300)
    private static let shortestSkip = Nanoseconds.milliseconds(300)
    private static let fastestSpeed: Int64 = 8
    private static let reloadLag = Nanoseconds.seconds(3)
    /// A player that is far behind so soon after a load would gain nothing by another.
    private static let reloadInterval = Nanoseconds.seconds(15)
    /// No stream's timestamps are further ahead of its PCR, and no keyframe is longer ago.
    private static let plausibleLeads = Nanoseconds.seconds(-60)...Nanoseconds.seconds(15)

    /// What the player must do now.
    package private(set) var controls = Controls()
    /// By how much the player was last ahead; `nil` before it has told.
    package private(set) var error: Nanoseconds?
    private var phase = Phase.loading
    private var recent = RecentLeads()
    private var lag = AcceptedLag()
    /// The speed at which the player keeps pace with the clock, less 1.
    private var drift = 0.0
    private var lastTrim = Instant.zero
    private var fineUntil = Instant.zero
    private var nextReload = Instant.zero

    /// A controller for a player that begins paused.
    package init() {}

    /// When ``advance(to:)`` must be called.
    package var nextDeadline: Instant? {
        switch phase {
        case .jumping(let end), .settling(let end): end
        case .loading, .following, .free: nil
        }
    }

    /// The player begins to load the stream.
    package mutating func noteLoad() {
        phase = .loading
        controls = Controls(speed: 1 + drift)
    }

    /// The player's position says nothing at `now`: the user has paused it, or it has nothing to play.
    package mutating func noteInterruption(at now: Instant) {
        switch phase {
        case .following, .settling: phase = .settling(until: now + PlayerController.settlingDuration)
        case .loading, .jumping, .free: break
        }
    }

    /// Ends a jump when its time has come.
    package mutating func advance(to now: Instant) {
        guard let nextDeadline, nextDeadline <= now else { return }
        if case .jumping = phase {
            controls.isPaused = false
            controls.speed = 1 + drift
            phase = .settling(until: now + PlayerController.settlingDuration)
        } else {
            controls.isMuted = false
            recent = RecentLeads()
            lastTrim = now
            fineUntil = now + PlayerController.fineDuration
            phase = .following
        }
    }

    /// At `now`, the player is ahead by `lead`.
    package mutating func observe(lead: Nanoseconds, at now: Instant) -> Event? {
        if phase == .loading { return start(lead: lead, at: now) }
        guard phase == .following, let median = recent.median(adding: lead) else { return nil }
        error = median
        let excess = median + lag.value(at: now)
        let tolerance = now < fineUntil ? PlayerController.fineTolerance : PlayerController.tolerance
        if abs(excess.count) <= tolerance.count {
            trim(excess, at: now)
            return nil
        }
        let isFarBehind = excess < .zero - PlayerController.reloadLag && now >= nextReload
        if isFarBehind || !PlayerController.plausibleLeads.contains(excess) {
            noteLoad()
            return .reload
        }
        if excess < .zero, lag.grows(by: .zero - excess, at: now) {
            recent = RecentLeads()
            return .fallsBehind(lag.value(at: now))
        }
        jump(excess, at: now)
        return nil
    }

    private mutating func start(lead: Nanoseconds, at now: Instant) -> Event? {
        guard PlayerController.plausibleLeads.contains(lead) else {
            phase = .free
            error = nil
            controls = Controls(isPaused: false)
            return .unrelatedTimestamps
        }
        nextReload = now + PlayerController.reloadInterval
        jump(lead + lag.value(at: now), at: now)
        return nil
    }

    private mutating func jump(_ lead: Nanoseconds, at now: Instant) {
        controls.isPaused = lead >= .zero
        if controls.isPaused {
            phase = .jumping(until: now + lead)
            return
        }
        let distance = Nanoseconds.zero - lead
        let duration = max(PlayerController.shortestSkip, distance / (PlayerController.fastestSpeed - 1))
        controls.isMuted = true
        controls.speed = 1 + drift + Double(distance.count) / Double(duration.count)
        phase = .jumping(until: now + duration)
    }

    private mutating func trim(_ lead: Nanoseconds, at now: Instant) {
        let limit = PlayerController.trimLimit
        let seconds = Double(lead.count) / 1e9
        let wanted = drift - PlayerController.proportionalGain * seconds
        // While the speed is at its limit, the integral would wind up.
        if abs(wanted) < limit {
            let elapsed = min(1, Double((now - lastTrim).count) / 1e9)
            drift -= PlayerController.integralGain * seconds * elapsed
        }
        lastTrim = now
        controls.speed = 1 + max(-limit, min(limit, wanted))
    }
}

/// The last five leads. Their median ignores a late report.
private struct RecentLeads {
    private var leads = InlineArray<5, Nanoseconds>(repeating: .zero)
    private var count = 0

    mutating func median(adding lead: Nanoseconds) -> Nanoseconds? {
        leads[count % leads.count] = lead
        count += 1
        guard count >= leads.count else { return nil }
        var median = Nanoseconds(.max)
        for index in leads.indices {
            var rank = 0
            for other in leads.indices where leads[other] <= leads[index] { rank += 1 }
            if rank > leads.count / 2 { median = min(median, leads[index]) }
        }
        return median
    }
}

/// How far a player may stay behind. One that is too slow, or whose stream comes too late for it, would otherwise jump
/// all the time. The lag is given up after a minute, and after twice as long each time that it is needed again.
private struct AcceptedLag {
    /// So many jumps within the window show that jumping does not help.
    private static let jumpLimit = 8
    private static let window = Nanoseconds.seconds(20)
    private static let reserve = Nanoseconds.milliseconds(100)

    private var lag = Nanoseconds.zero
    private var end = Instant.zero
    private var growthCount = 0
    private var jumpCount = 0
    private var windowEnd = Instant.zero

    func value(at now: Instant) -> Nanoseconds { now < end ? lag : .zero }

    /// Notes that the player is `distance` behind again. Returns true if that is accepted.
    mutating func grows(by distance: Nanoseconds, at now: Instant) -> Bool {
        if now >= windowEnd {
            windowEnd = now + AcceptedLag.window
            jumpCount = 0
        }
        jumpCount += 1
        guard jumpCount >= AcceptedLag.jumpLimit else { return false }
        lag = value(at: now) + distance + AcceptedLag.reserve
        end = now + Nanoseconds.seconds(60).doubled(times: min(growthCount, 6))
        growthCount += 1
        windowEnd = now
        return true
    }
}
