package import FreshetCore

/// Decides how a receiver gets its stream: from its node, not at all for a while, from a peer's cache, or as the fallback.
/// It also has the receiver's one timeout.
///
///     receiving ─▶ leaving ─┬─ congestion ──▶ paused ─▶ rejoining ─▶ receiving
///                           ├─ congestion ──▶ receiving, of the fallback
///                           ├─ end, staying ─▶ rejoining
///                           └─ outage ──────▶ following ◀─▶ probing ─▶ receiving
///
/// Timers only say when to look or to try again. What ends a stream, or sends a receiver to a cache, is a ``Facts`` field.
package struct ReceiverState {
    /// Where the packets come from.
    package enum Phase: Equatable {
        /// From the node.
        case receiving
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

        /// Nothing has happened.
        package init() {}
    }

    /// What the receiver is to do.
    package enum Action: Equatable {
        /// Say that it pauses for so long.
        case pause(Nanoseconds)
        /// Say that it changes to the fallback.
        case fallBack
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
    }

    /// The first pause and the longest.
    private static let pauses = Nanoseconds.seconds(10)...Nanoseconds.seconds(160)
    /// The first wait for a probe and the longest.
    private static let probeIntervals = Nanoseconds.seconds(2)...Nanoseconds.seconds(10)
    /// A member that is back from a pause stays a leaf until its link has carried the stream so long.
    private static let leafInterval = Nanoseconds.seconds(10)
    /// At the end of a stream, the directory's answer is waited for so long.
    private static let directoryTimeout = Nanoseconds.seconds(2)

    /// Where the packets come from.
    package private(set) var phase: Phase
    /// The index of the stream that is taken.
    package private(set) var stream = 0
    private let streams: [ReceiverConfiguration.Stream]
    private let stays: Bool
    private let followsOnOutage: Bool
    private let startedAt: Instant
    private var lastProgress: Instant?
    private var pause = ReceiverState.pauses.lowerBound
    private var probeInterval = ReceiverState.probeIntervals.lowerBound
    /// When the last pause ended.
    private var resumedAt: Instant?
    /// When a leaf takes children again.
    private var forwardDeadline: Instant?
    private var directoryDeadline: Instant?

    /// The state of a receiver that starts at `now`.
    package init(_ configuration: ReceiverConfiguration, now: Instant) {
        (streams, stays, startedAt) = (configuration.streams, configuration.stays, now)
        followsOnOutage = configuration.followsOnOutage
        phase = configuration.fetch.transport == .tcp ? .following(probe: nil) : .receiving
    }

    /// When the receiver ends if no packet comes.
    package var timeoutDeadline: Instant? {
        let timeout = streams[stream].timeout
        return timeout > .zero && phase != .ended ? (lastProgress ?? startedAt) + timeout : nil
    }

    /// A packet has come, by any path.
    package var hasReceived: Bool { lastProgress != nil }

    /// The node is to leave, or to stay away.
    package var isNodeOut: Bool {
        switch phase {
        case .receiving, .rejoining, .probing: false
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
            (phase, probeInterval) = (.leaving(.outage), ReceiverState.probeIntervals.lowerBound)
            return .follow(cause)
        }
        if facts.hasNodeEnded { return finishStream(facts, now: now) }
        // A tree that is about to end by itself serves its children better than one that is left.
        if facts.feed == .finished, !facts.isTreeEnding { return end(.complete) }
        if facts.feed == .pastOnly { phase = .leaving(.drain) }
        if facts.hasTripped, let action = trip(now: now) { return action }
        if phase == .rejoining, facts.isTreeDelivering { phase = .receiving }
        guard let due = forwardDeadline else { return nil }
        if phase != .receiving || facts.isCongested { forwardDeadline = now + ReceiverState.leafInterval }
        guard due <= now, phase == .receiving, !facts.isCongested else { return nil }
        forwardDeadline = nil
        return .forward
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
            pause = ReceiverState.pauses.lowerBound
        }
        phase = .leaving(.pause)
        return .pause(pause)
    }

    private mutating func depart(_ departure: Departure, now: Instant) -> Action? {
        (forwardDeadline, directoryDeadline) = (nil, nil)
        switch departure {
        case .pause:
            phase = .paused(until: now + pause)
            pause = min(pause * 2, ReceiverState.pauses.upperBound)
        case .fallback:
            (phase, stream) = (.receiving, stream + 1)
            return .open(stream)
        case .nextStream: return awaitNextStream()
        case .outage:
            phase = .following(probe: now + probeInterval)
            probeInterval = min(probeInterval * 2, ReceiverState.probeIntervals.upperBound)
        case .drain: phase = .following(probe: now)
        }
        return nil
    }

    /// A pause says nothing of the next stream.
    private mutating func awaitNextStream() -> Action {
        (phase, pause) = (.rejoining, ReceiverState.pauses.lowerBound)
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
