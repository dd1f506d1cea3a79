package import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// Decides whether a source is opened again without back-off.
package enum ListenerRetry {
    /// A listener that cannot be opened, as when its port is taken, fails sooner than this.
    private static let openTimeout = Nanoseconds.seconds(1)

    /// True when `location` listens, and its last attempt had a publisher or waited for one.
    package static func isImmediate(_ location: String, hadPublisher: Bool, duration: Nanoseconds) -> Bool {
        let isListener = location == PublishPoint.channelLocation || URLParts.isListener(location)
        return isListener && (hadPublisher || duration >= openTimeout)
    }
}
