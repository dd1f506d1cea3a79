internal import FreshetCore

/// Keeps the packets that arrived under another protection out of a tree that has just started.
///
/// The stages in front of a tree give packets new times, so it goes by how long those stages can hold one.
struct EarlierMediaFilter {
    /// The longest that the smoother holds a packet, and the scaler with the smoother and pacer of a rendition.
    private static let sourceDelay = Nanoseconds.seconds(1)
    private static let renditionDelay = Nanoseconds.milliseconds(3500)
    /// After so long a pause, the next packets may begin with the last frames before it, which a muxer has held.
    private static let pause = Nanoseconds.milliseconds(500)

    private let delay: Nanoseconds
    /// `nil` once packets pass.
    private var end: Instant?
    /// When packets last came; `nil` once there has been a pause.
    private var last: Instant?

    /// A filter, made at `now`, for the packets that leave the source's buffers before `cutoff`.
    init(cutoff: Instant, isForRendition: Bool, at now: Instant) {
        delay = isForRendition ? Self.renditionDelay : Self.sourceDelay
        end = cutoff + delay
        last = now
    }

    /// Whether the packets that come at `now` may pass.
    mutating func admits(at now: Instant) -> Bool {
        guard var end else { return true }
        if let time = last.take() {
            if now - time < Self.pause { last = now } else { end = max(end, now + delay) }
        }
        self.end = now < end ? end : nil
        return self.end == nil
    }
}
