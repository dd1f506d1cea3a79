internal import FreshetCore
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// What a viewer is told about the programme.
struct BrowserStatus: Equatable {
    enum State: String {
        /// It has not begun.
        case waiting
        case live
        /// Its source has stopped sending.
        case away
        case ended
        /// It cannot be played, for the ``BrowserStatus/reason``.
        case unavailable
    }

    var title: String
    var state: State
    var reason = ""
    /// It is unavailable only with the transcoding that this client has asked for.
    var isRefusal = false
    /// The renditions, the one that this client gets, and those that pages of its site forward.
    var offers: [RenditionOffer] = []
    var rendition = Rendition.source
    var shared: [Rendition] = []
}

extension BrowserStatus {
    /// The status of `programme`, whose stream is that of `board`.
    init(_ programme: Programme, _ board: StreamBoard, at now: Instant) {
        // The ring still has the last seconds before the source left, which a new viewer must not see.
        self.init(title: programme.title, state: board.isLive(at: now) ? .live : .away)
        let kind = board.source.withLock { $0?.kind }
        if programme.hasEnded {
            state = .ended
        } else if let problem = board.refusal.withLock({ $0 })
            ?? (kind == .bytes ? "the stream is not MPEG-TS" : nil)
        {
            state = .unavailable
            reason = SafeText.line(problem)
        } else if kind == nil {
            state = .waiting
        }
        offers = board.offers
    }
}
