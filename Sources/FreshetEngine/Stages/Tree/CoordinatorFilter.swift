package import FreshetCore
package import FreshetNet
internal import FreshetWire

/// Keeps a client at the coordinator that is in charge of its stream: follows redirects, notices a coordinator that has
/// frozen, and leaves one whose revision is older than the newest seen.
package struct CoordinatorFilter: ControlFilter {
    /// A coordinator counts as gone when an answer is this late.
    private static let answerTimeout = Nanoseconds.seconds(4)
    /// Older revisions are accepted after so long: an etcd that was set up again counts from one again.
    private static let fenceInterval = Nanoseconds.seconds(30)
    /// Only pages are longer, and they need no reading.
    private static let byteCountLimit = 16_384

    private let pollInterval: Nanoseconds?
    private var revision: Int64 = 0
    private var firstRejection: Instant?

    /// A member's filter; or that of a client that asks for the stream's page every `pollInterval`.
    package init(pollInterval: Nanoseconds? = nil) { self.pollInterval = pollInterval }

    /// What to do with `message`.
    package mutating func read(_ message: [UInt8], now: Instant) -> ControlVerdict {
        let parsed =
            message.count <= CoordinatorFilter.byteCountLimit
            ? try? ControlMessage(parsing: message.span.bytes) : nil
        switch parsed {
        case .leave(let leave): return ControlEndpoint(leave.elsewhere).map { .redirect($0) } ?? .deliver
        case .probeReply: return .discard
        case .welcome(let welcome) where welcome.revision > 0: return read(welcome, now: now)
        default:
            guard let pollInterval else { return .deliver }
            return .deliverAndWatch(others: [], timeout: pollInterval + CoordinatorFilter.answerTimeout)
        }
    }

    private mutating func read(_ welcome: WelcomeMessage, now: Instant) -> ControlVerdict {
        if welcome.revision < revision, now - (firstRejection ?? now) < CoordinatorFilter.fenceInterval {
            firstRejection = firstRejection ?? now
            return .abandon("it is no longer in charge of this stream")
        }
        revision = welcome.revision
        firstRejection = nil
        let timeout = .milliseconds(Int64(welcome.reportMilliseconds)) + CoordinatorFilter.answerTimeout
        return .deliverAndWatch(
            others: welcome.coordinators.compactMap { ControlEndpoint($0) }, timeout: timeout)
    }
}
