import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import Synchronization

/// Who may watch a channel over HTTP, and what they may cost. A change restarts nothing.
struct ChannelPolicy {
    /// Pages that forward start and recover at a keyframe, so a longer GOP is a warning.
    private static let longestGOPMilliseconds = 4500
    /// The recorder takes its packets in batches, and so a little later than HTTP clients get them.
    private static let recorderDelay = Nanoseconds.milliseconds(500)

    /// They last as long as the channel.
    let routes: StreamRoutes
    var rewind: ChannelRewind
    /// `nil` until the service has said whether its viewers need a token.
    private(set) var terms: ViewerTerms?
    /// All media of the present run is withheld from new clients.
    private var awaitsEndOfRun = false
    private let clientLimit: ClientLimit
    /// The outputs that its tokens do not guard are in the log.
    private var hasCheckedOutputs = false
    private var hasLongGOP = false

    init(_ definition: ChannelDefinition, _ resources: ChannelResources) {
        clientLimit = ClientLimit(definition.clientLimit)
        routes = resources.routes(for: definition, limit: clientLimit)
        rewind = ChannelRewind(definition, board: routes.board, resources)
        if definition.plan.hidesHTTP { routes.withholdMedia(before: .distantFuture) }
    }

    mutating func change(
        from former: ChannelDefinition, to next: ChannelDefinition, _ resources: ChannelResources
    ) {
        clientLimit.limit = next.clientLimit
        rewind.follow(next, files: resources.files)
        if next.bufferByteCount != former.bufferByteCount {
            routes.board.resize(to: next.ringByteCount, policy: resources.bufferPolicy(for: next))
        }
        if former.plan.servesHTTP, !next.plan.servesHTTP { routes.board.endStream() }
        if !next.runsLike(former) { hasCheckedOutputs = false }
    }

    /// Returns what the log is to be told.
    mutating func adopt(_ next: ViewerTerms, plan: ChannelPlan) -> [ChannelOutputs.Line] {
        var lines: [ChannelOutputs.Line] = []
        if terms?.isClosed == !next.isClosed {
            lines.append(
                next.isClosed ? (.info, "viewers need a token now") : (.warning, "viewers need no token now"))
            hasCheckedOutputs = false
        }
        terms = next
        guard next.isClosed, !exchange(&hasCheckedOutputs, with: true) else { return lines }
        return lines + UnguardedOutputs.warnings(of: plan).map { (.warning, $0) }
    }

    /// Keeps the media that has arrived under the `former` terms from new clients. That is all before `cutoff`, or without
    /// one all of the present run.
    mutating func withholdMedia(since former: ViewerTerms, before cutoff: Instant?) {
        guard let terms else { return }
        guard !terms.hidesHTTP else {
            awaitsEndOfRun = false
            return routes.withholdMedia(before: .distantFuture)
        }
        if former.isClosed && !terms.isClosed || former.hidesHTTP || former.publishKey != terms.publishKey {
            routes.withholdMedia(before: cutoff ?? .distantFuture)
        } else if former.srtPassphrase != terms.srtPassphrase {
            routes.board.withholdMedia(before: cutoff ?? .distantFuture)
        } else {
            return
        }
        awaitsEndOfRun = cutoff == nil
    }

    /// Has the recording marked by the terms. Where they have opened the channel, that begins at `cutoff`, or without one
    /// after the present run.
    func protectRecording(openingAt cutoff: Instant?) {
        if terms?.isOpen != true {
            rewind.index.openSince = .distantFuture
        } else if rewind.index.openSince == .distantFuture, let cutoff {
            rewind.index.openSince = cutoff + (cutoff == .zero ? .zero : Self.recorderDelay)
        }
    }

    /// The channel's run has ended.
    mutating func noteEndOfRun(at now: Instant) {
        protectRecording(openingAt: now)
        rewind.index.backupSince = .distantFuture
        if exchange(&awaitsEndOfRun, with: false) { routes.board.withholdMedia(before: now) }
    }

    /// A warning for a channel with `peers`, once, when the keyframes of its source are far apart.
    mutating func gopWarning() -> String? {
        let milliseconds = routes.board.gopMilliseconds.load(ordering: .relaxed)
        guard milliseconds > Self.longestGOPMilliseconds, !exchange(&hasLongGOP, with: true) else {
            return nil
        }
        return
            "the GOP lasts \((milliseconds + 500) / 1000) s, so pages on a thin uplink start and recover slowly; "
            + "set the encoder's keyframe interval to 2 s"
    }
}
