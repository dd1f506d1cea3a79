package import FreshetCore
package import FreshetWire

/// Decides how a receiver gets its stream: from its node, not at all for a while, from a peer's cache, as another
/// rendition, or as the fallback. It also has the receiver's one timeout.
///
///     receiving ─▶ leaving ─┬─ congestion ──▶ paused ─▶ rejoining ─▶ receiving
///         │          ▲      ├─ congestion ──▶ receiving, of a lower rendition or the fallback
///         └─▶ cutting┘      ├─ recovery ────▶ receiving, of a higher rendition or the first stream
///                           ├─ end, staying ─▶ rejoining
///                           └─ outage ──────▶ following ◀─▶ probing ─▶ receiving
///
/// Timers only say when to look or to try again. What ends a stream, or sends a receiver to a cache, is a ``Facts`` field.
package struct ReceiverState {
    /// Where the packets come from.
    package enum Phase: Equatable {
        /// From the node.
        case receiving
        /// From the node, up to its next keyframe. Then the receiver takes a higher rendition.
        case cutting(for: Rendition, until: Instant)
        /// The node hands its children over.
        case leaving(Departure)
        /// From nowhere: the link is too slow.
        case paused(until: Instant)
        /// The node is back in its tree, and has no packet yet.
        case rejoining
        /// From caches. From `probe` on, the node tries the tree if there is a live stream; `nil` without a node.
        case following(probe: Instant?)
        /// From caches, while the node tries the tree.
        case probing
        case ended
    }

    /// Why a node is left.
    package enum Departure: Equatable {
        case pause, fallback, nextStream
        case rendition(RenditionSelector.Change)
        /// The first stream is tried again.
        case trial
        /// The tree delivers nothing, and a holder does.
        case outage
        /// The tree has no more to give, and caches may.
        case drain
    }

    /// What the receiver knows now.
    package struct Facts {
        /// What the holders have of a stream that the tree does not deliver.
        package enum Holders { case unknown, nothingNewer, ahead }
        /// How far the merging of live and fetched packets is.
        package enum Feed {
            case none
            /// Its latest run goes on.
            case live
            /// It waits for a run, or fetches the rest of one that has ended.
            case draining
            /// Its run was over before the tree brought a packet.
            case pastOnly
            case finished
        }

        /// When the last packet came, by any path.
        package var lastProgress: Instant?
        /// No datagram waits to be read.
        package var isDrained = true
        /// The node's stream is over; its circuit breaker has tripped; its link is too slow; it is out of its tree.
        package var hasNodeEnded = false, hasTripped = false, isCongested = false, hasLeft = false
        /// The tree has brought a packet since the node last joined.
        package var isTreeDelivering = false
        /// Other members are behind the same uplink.
        package var sharesUplink = false
        /// The tree is about to end by itself.
        package var isTreeEnding = false
        /// Why the tree seems to deliver nothing of a stream that may be running.
        package var outage: OutageDetector.Cause?
        /// What the directory says to that.
        package var holders = Holders.unknown
        /// A coordinator or the source has said that the stream is over.
        package var hasStreamEnded = false
        /// The feed.
        package var feed = Feed.none
        /// The renditions, and the link.
        package var renditions = RenditionSelector.Facts()
        /// All has been given up to the beginning of the keyframe that was waited for.
        package var isCut = false

        /// Nothing has happened.
        package init() {}
    }

    /// What the receiver is to do.
    package enum Action: Equatable {
        /// Say that it pauses for so long.
        case pause(Nanoseconds)
        /// Say that it changes to the fallback.
        case fallBack
        /// Say that it tries the first stream again.
        case tryFirstStream
        /// Say that it does not come.
        case endTrial
        /// Say that it changes the rendition.
        case change(RenditionSelector.Change)
        /// Probe whether the link carries so many more kilobits a second.
        case probe(kilobits: Int)
        /// Stop requesting padding.
        case cancelProbe
        /// Give no packets after the beginning of the next keyframe.
        case cutAtKeyframe
        case cancelCut
        /// Replace the node by one for the stream with this index.
        case open(Int)
        /// Take the live stream from a holder.
        case follow(OutageDetector.Cause)
        case rejoin(Rejoin.Reason)
        /// Say that the tree delivers again.
        case returnToTree
        /// Take children again.
        case forward
        case end(Ending)
    }

    /// Why a receiver ends.
    package enum Ending: Equatable {
        case complete, duringPause
        /// This timeout has passed before the first packet.
        case noStream(Nanoseconds)
        /// Or after the last.
        case silence(Nanoseconds)
        /// The stream has only these renditions, and the user has named another.
        case noRendition([Rendition])
    }

    /// The first pause and the longest.
    private static let pauses = Nanoseconds.seconds(10)...Nanoseconds.seconds(160)
    /// The first wait for a probe and the longest.
    private static let probeIntervals = Nanoseconds.seconds(2)...Nanoseconds.seconds(10)
    /// A member that is back from a pause stays a leaf until its link has carried the stream so long.
    private static let leafInterval = Nanoseconds.seconds(10)
    /// A slow link of its own pauses a member again sooner than this. Milder congestion may be that of a site whose
    /// members cannot feed each other, and must end before the circuit breaker trips.
    private static let leafLimit = Nanoseconds.seconds(4)
    /// At the end of a stream, the directory's answer is waited for so long.
    private static let directoryTimeout = Nanoseconds.seconds(2)

    /// The first wait on the fallback before the first stream is tried again, and the longest.
    private static let trialIntervals = Nanoseconds.seconds(20)...Nanoseconds.seconds(320)
    /// For so long after that, the first sign of overload sends the receiver back.
    private static let trialDuration = Nanoseconds.seconds(60)
    /// A trial that brings no packet ends after so long.
    private static let trialTimeout = Nanoseconds.seconds(3)
    /// A stream that has no source for so long after a change of rendition has ended during the change.
    private static let switchTimeout = Nanoseconds.seconds(15)
    /// How long a keyframe is waited for before a step up. A source may mark none.
    private static let keyframeTimeout = Nanoseconds.seconds(12)

    /// Where the packets come from.
    package private(set) var phase: Phase
    /// The index of the stream that is taken.
    package private(set) var stream = 0
    private var selector: RenditionSelector
    private var trialInterval = Doubling(ReceiverState.trialIntervals)
    /// When the first stream is tried again, or was.
    private var trialTime: Instant?
    /// When the rendition was changed, until the new one has brought a packet.
    private var switchTime: Instant?
    private let streams: [ReceiverConfiguration.Stream]
    private let stays: Bool
    private let followsOnOutage: Bool
    private let startedAt: Instant
    private var lastProgress: Instant?
    private var pause = Doubling(ReceiverState.pauses)
    private var probeInterval = Doubling(ReceiverState.probeIntervals)
    /// When the last pause ended.
    private var resumedAt: Instant?
    /// When a leaf takes children again.
    private var forwardDeadline: Instant?
    private var directoryDeadline: Instant?

    /// The state of a receiver that starts at `now`.
    package init(_ configuration: ReceiverConfiguration, now: Instant) {
        (streams, stays, startedAt) = (configuration.streams, configuration.stays, now)
        (followsOnOutage, selector) = (
            configuration.followsOnOutage, RenditionSelector(configuration.quality)
        )
        phase = configuration.fetch.transport == .tcp ? .following(probe: nil) : .receiving
    }

    /// When the receiver ends if no packet comes.
    package var timeoutDeadline: Instant? {
        let timeout = streams[stream].timeout
        return timeout > .zero && phase != .ended ? (lastProgress ?? startedAt) + timeout : nil
    }

    /// The rendition that is taken. A fallback is taken as it is.
    package var rendition: Rendition { stream == 0 ? selector.current : .source }

    /// A packet has come, by any path.
    package var hasReceived: Bool { lastProgress != nil }

    /// The node is to leave, or to stay away.
    package var isNodeOut: Bool {
        switch phase {
        case .receiving, .cutting, .rejoining, .probing: false
        case .leaving, .paused, .following, .ended: true
        }
    }

    /// True while only the directory of caches can tell whether the stream goes on, or has ended.
    package func needsDirectory(_ facts: Facts) -> Bool {
        switch phase {
        case .leaving(.pause), .paused: true
        case .receiving, .rejoining: facts.outage != nil && followsOnOutage
        default: false
        }
    }

    /// Moves on by `facts`. Call it until it gives `nil`, with fresh facts after each action.
    package mutating func next(_ facts: Facts, now: Instant) -> Action? {
        if let progress = facts.lastProgress { lastProgress = max(lastProgress ?? startedAt, progress) }
        if facts.isDrained, let due = timeoutDeadline, due <= now {
            let timeout = streams[stream].timeout
            return end(lastProgress == nil ? .noStream(timeout) : .silence(timeout))
        }
        switch phase {
        case .receiving, .rejoining: return receive(facts, now: now)
        case .cutting(let target, let deadline):
            guard !facts.hasNodeEnded, !facts.isTreeEnding, facts.renditions.offers?.isEmpty == false else {
                phase = .receiving
                selector.interrupt(now: now)
                return .cancelCut
            }
            guard facts.isCut || now >= deadline else { return nil }
            return change(.up(target))
        case .leaving(let departure): return facts.hasLeft ? depart(departure, now: now) : nil
        case .paused(let until): return wait(until: until, facts, now: now)
        case .following(let probe):
            if facts.feed == .finished { return end(.complete) }
            guard let probe, probe <= now, stays || facts.feed == .live else { return nil }
            phase = .probing
            return .rejoin(.probe)
        case .probing: return probe(facts, now: now)
        case .ended: return nil
        }
    }

    /// The node cannot go on, and the feed can.
    package mutating func abandonNode() { phase = .following(probe: nil) }

    private mutating func receive(_ facts: Facts, now: Instant) -> Action? {
        if let cause = facts.outage, followsOnOutage, facts.holders == .ahead, facts.feed != .pastOnly {
            phase = .leaving(.outage)
            probeInterval.reset()
            return .follow(cause)
        }
        if let action = adapt(facts, now: now) { return action }
        if facts.hasNodeEnded { return finishStream(facts, now: now) }
        // A tree that is about to end by itself serves its children better than one that is left.
        if facts.feed == .finished, !facts.isTreeEnding { return end(.complete) }
        if facts.feed == .pastOnly { phase = .leaving(.drain) }
        if facts.hasTripped, let action = trip(now: now) { return action }
        if phase == .rejoining, facts.isTreeDelivering { phase = .receiving }
        guard let due = forwardDeadline else { return nil }
        let isWell = phase == .receiving && !facts.isCongested
        if !isWell { forwardDeadline = now + ReceiverState.leafInterval }
        let isOverdue = facts.sharesUplink && now - (resumedAt ?? now) >= ReceiverState.leafLimit
        guard due <= now && isWell || isOverdue && phase == .receiving else { return nil }
        forwardDeadline = nil
        return .forward
    }

    /// Changes between renditions, and from the fallback to the first stream.
    private mutating func adapt(_ facts: Facts, now: Instant) -> Action? {
        guard stream == 0 else {
            guard now >= trialTime ?? now, !facts.hasNodeEnded, !facts.isTreeEnding else { return nil }
            guard facts.renditions.overloadKilobits == nil else {
                trialTime = now + trialInterval.value
                return nil
            }
            phase = .leaving(.trial)
            return .tryFirstStream
        }
        if let trialTime, facts.lastProgress == nil, now - trialTime < ReceiverState.trialDuration {
            guard facts.hasNodeEnded || now - trialTime >= ReceiverState.trialTimeout else { return nil }
            phase = .leaving(.fallback)
            return .endTrial
        }
        if facts.isTreeDelivering { switchTime = nil }
        if let switchTime, !stays, facts.renditions.offers == [],
            now - switchTime >= ReceiverState.switchTimeout
        {
            return end(.complete)
        }
        // A feed continues the run that it has.
        guard facts.feed == .none else { return nil }
        switch selector.next(
            facts.renditions, isDelivering: facts.isTreeDelivering && !facts.isTreeEnding,
            hasEnded: facts.hasNodeEnded, isCongested: facts.isCongested, now: now)
        {
        case .change(.up(let target)):
            phase = .cutting(for: target, until: now + ReceiverState.keyframeTimeout)
            return .cutAtKeyframe
        case .change(let step): return change(step)
        case .probe(let kilobits): return .probe(kilobits: kilobits)
        case .cancelProbe: return .cancelProbe
        case .missing(let offered): return end(.noRendition(offered))
        case nil:
            guard let trialTime, now - trialTime < ReceiverState.trialDuration else { return nil }
            return facts.renditions.overloadKilobits == nil ? nil : trip(now: now)
        }
    }

    private mutating func change(_ step: RenditionSelector.Change) -> Action {
        phase = .leaving(.rendition(step))
        return .change(step)
    }

    private mutating func finishStream(_ facts: Facts, now: Instant) -> Action? {
        if facts.outage != nil, followsOnOutage, facts.holders == .unknown {
            directoryDeadline = directoryDeadline ?? now + ReceiverState.directoryTimeout
            if now < directoryDeadline ?? now { return nil }
        }
        guard streams[stream].isTree, stays || facts.feed != .none else { return end(.complete) }
        phase = .leaving(stays ? .nextStream : .drain)
        return nil
    }

    /// A stream without a tree or a fallback goes on, with limited repair.
    private mutating func trip(now: Instant) -> Action? {
        if stream + 1 < streams.count {
            phase = .leaving(.fallback)
            return .fallBack
        }
        guard streams[stream].isTree else { return nil }
        // A member that was well for long begins with the shortest pause again.
        if let resumedAt, now - resumedAt > ReceiverState.pauses.upperBound {
            pause.reset()
        }
        phase = .leaving(.pause)
        return .pause(pause.value)
    }

    private mutating func depart(_ departure: Departure, now: Instant) -> Action? {
        (forwardDeadline, directoryDeadline) = (nil, nil)
        selector.interrupt(now: now)
        switch departure {
        case .pause:
            phase = .paused(until: now + pause.next())
        case .fallback:
            let hasFailed = trialTime.map { now - $0 < ReceiverState.trialDuration } ?? false
            if hasFailed { trialInterval.double() } else { trialInterval.reset() }
            (phase, stream, trialTime) = (.receiving, stream + 1, now + trialInterval.value)
            return .open(stream)
        case .trial:
            (phase, stream, trialTime) = (.receiving, 0, now)
            return .open(stream)
        case .rendition(let step):
            selector.complete(step, now: now)
            (phase, switchTime) = (.receiving, now)
            return .open(stream)
        case .nextStream: return awaitNextStream()
        case .outage:
            phase = .following(probe: now + probeInterval.next())
        case .drain: phase = .following(probe: now)
        }
        return nil
    }

    /// A pause says nothing of the next stream.
    private mutating func awaitNextStream() -> Action {
        phase = .rejoining
        pause.reset()
        return .rejoin(.nextStream)
    }

    private mutating func wait(until deadline: Instant, _ facts: Facts, now: Instant) -> Action? {
        if facts.hasStreamEnded {
            if stays { return awaitNextStream() }
            guard facts.feed != .none else { return end(.duringPause) }
            phase = .following(probe: now)
            return nil
        }
        guard deadline <= now else { return nil }
        (phase, resumedAt, forwardDeadline) = (.rejoining, now, now + ReceiverState.leafInterval)
        return .rejoin(.pause)
    }

    private mutating func probe(_ facts: Facts, now: Instant) -> Action? {
        if facts.feed == .finished { return end(.complete) }
        if facts.isTreeDelivering {
            (phase, forwardDeadline) = (.receiving, now)
            return .returnToTree
        }
        if facts.outage != nil || facts.hasNodeEnded { phase = .leaving(.outage) }
        return nil
    }

    private mutating func end(_ ending: Ending) -> Action {
        phase = .ended
        return .end(ending)
    }
}
