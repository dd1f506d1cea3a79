package import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// Decides whether a source is opened again without back-off.
package enum ListenerRetry {
    /// A listener that cannot be opened, as when its port is taken, fails sooner than this.
    private static let openTimeout = Nanoseconds.seconds(1)

    /// True when `location` listens, and its last attempt had a publisher or waited for one.
    package static func isImmediate(_ location: String, hadPublisher: Bool, duration: Nanoseconds) -> Bool {
        // A publish point has no port of its own, and each attempt waits for a publisher.
        if location == PublishPoint.channelLocation { return true }
        return URLParts.isListener(location) && (hadPublisher || duration >= openTimeout)
    }
}
