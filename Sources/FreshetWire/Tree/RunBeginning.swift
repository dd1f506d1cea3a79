package import FreshetCore

/// Where a run of a source began, and when by this host's clock.
package struct RunBeginning: Equatable, Sendable {
    /// The number of the first packet.
    package let first: Int64
    /// When it was sent.
    package let at: Instant

    /// The beginning with these values.
    package init(first: Int64, at: Instant) { (self.first, self.at) = (first, at) }

    /// The beginning that a message with `origin` tells at `now`.
    package init?(_ origin: StreamOrigin?, now: Instant) {
        guard let origin else { return nil }
        self.init(first: origin.first, at: now - .milliseconds(origin.ageMilliseconds))
    }

    /// What a message at `now` tells of it.
    package func origin(now: Instant) -> StreamOrigin? {
        StreamOrigin(first: first, ageMilliseconds: max(0, (now - at).count / 1_000_000))
    }
}
