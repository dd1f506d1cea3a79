internal import FreshetCore

extension PushConnection {
    /// The state of a destination, and the notices about it. The connection's thread writes it; the stage reads it.
    struct Status {
        /// What the destination is doing.
        enum Phase: Sendable {
            /// Nothing was sent and nothing has failed yet.
            case connecting
            /// A listener waits for a peer. This is healthy.
            case listening
            /// The last write succeeded.
            case sending
            /// See ``Status/failure``. It lasts through the retries, until bytes are written or a listener has its port.
            case failed
        }

        /// A connection that sends for this long has recovered. One that breaks sooner repeats its failure.
        private static let recoveryInterval = Nanoseconds.seconds(3)
        /// How many notices are remembered so as not to repeat them.
        private static let reportedLimit = 32

        let url: String
        private(set) var phase = Phase.connecting
        /// The reason while the phase is `failed`, else `nil`.
        private(set) var failure: String?
        /// Failed attempts, broken connections and refused formats. A peer that leaves a listener does not count.
        private(set) var failureCount = 0
        private(set) var sentByteCount = 0
        var skippedByteCount = 0
        var hasEnded = false
        /// For the log, until the stage takes them.
        var notices: [String] = []
        private var reported: [String] = []
        /// The failures in the log that no recovery has followed.
        private var reportedFailures: [String] = []
        private var sendingSince = Instant.zero

        /// The status of a destination that has just started.
        init(url: String) { self.url = url }

        /// Adds `notice` unless it was given before.
        mutating func note(_ notice: String) {
            if Status.remember(notice, in: &reported) { notices.append("\(url): \(notice)") }
        }

        /// Nothing can be sent, for `reason`; `next` says what happens now, unless the reason does.
        mutating func fail(_ reason: String, next: String?) {
            (phase, failure) = (.failed, reason)
            failureCount += 1
            if Status.remember(reason, in: &reportedFailures) {
                notices.append("cannot send to \(url): \(reason)" + (next.map { "; " + $0 } ?? ""))
            }
        }

        /// A listener has its port and no peer.
        mutating func listen() {
            (phase, failure) = (.listening, nil)
            recover("listening on")
        }

        /// `byteCount` bytes were written.
        mutating func send(_ byteCount: Int, now: Instant) {
            sentByteCount += byteCount
            if phase != .sending { (phase, failure, sendingSince) = (.sending, nil, now) }
            if now - sendingSince >= Status.recoveryInterval { recover("sending to") }
        }

        private mutating func recover(_ activity: String) {
            if reportedFailures.isEmpty { return }
            reportedFailures = []
            notices.append("\(activity) \(url)")
        }

        /// Adds `text` to `texts`; false when it was there.
        private static func remember(_ text: String, in texts: inout [String]) -> Bool {
            if texts.contains(text) { return false }
            texts = texts.suffix(reportedLimit - 1) + [text]
            return true
        }
    }
}
