internal import FreshetCore
internal import FreshetMedia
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

    /// What a viewer can rewind to. Times are in Unix milliseconds.
    struct Recording: Equatable {
        /// A span that has ended less than this long ago is growing, if the stream is live.
        private static let growingMilliseconds: Int64 = 5000

        private let window: Int64
        /// `nil` until the recording has been read. The last one has no end while it grows, so the status stays the same.
        private let spans: [RecordedSpan]?
        private let isOnBackup: Bool

        /// That of `offer`; `nil` where the viewer can only watch live.
        init?(_ offer: RewindOffer?, isLive: Bool) {
            guard let offer, !offer.view.isEmpty else { return nil }
            let isLoaded = offer.index.isLoaded
            var all = offer.index.spans(for: offer.view)
            if isLive, let last = all.last?.times,
                WallClock.milliseconds - last.upperBound < Self.growingMilliseconds
            {
                all[all.count - 1].times = last.lowerBound..<Int64.max
            }
            window = offer.index.window
            spans = isLoaded ? all : nil
            isOnBackup = isLive && offer.index.backupSince <= MonotonicClock.now
        }

        func write(into writer: inout JSONWriter) {
            writer.member("rewind", window)
            if isOnBackup { writer.member("backup", true) }
            guard let spans else { return }
            writer.array("spans") { writer in
                for span in spans {
                    writer.object { writer in
                        writer.member("from", span.times.lowerBound)
                        if span.times.upperBound < .max { writer.member("to", span.times.upperBound) }
                        if span.isBackup { writer.member("backup", true) }
                    }
                }
            }
        }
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
    var recording: Recording?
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
        recording = Recording(programme.rewind, isLive: state == .live)
    }
}
