import FreshetCore
package import FreshetWire

/// What a member has been told of one run of a source.
package struct RunState: Equatable, Sendable {
    /// The run's SSRC; 0 for none.
    package var epoch: UInt32
    /// Where and when it began, if its source has said so.
    package var beginning: RunBeginning?
    /// The earliest packet that is known to exist.
    package var oldest: Int64?
    /// ``oldest`` is the first packet.
    var isOldestFirst = false
    /// The newest packet that is known to exist.
    package var newest: Int64?
    /// ``newest`` is the last packet.
    package var hasEnded = false
    /// The end is only the last packet of the run's holders, since its source was not heard to end.
    var isEndAssumed = false

    /// Nothing is known of the run `epoch`.
    package init(epoch: UInt32 = 0) { self.epoch = epoch }

    /// What the directory of caches says at `now`.
    init(_ message: HoldersMessage, now: Instant) {
        let holdings = (message.holders ?? []).map(\.holding)
        (epoch, hasEnded) = (message.epoch, message.hasEnded)
        (oldest, newest) = (message.origin ?? holdings.map(\.first).min(), message.highest)
        isOldestFirst = message.origin != nil
        isEndAssumed = hasEnded && message.first == nil
        guard let first = message.first, let age = message.ageMilliseconds else { return }
        beginning = RunBeginning(StreamOrigin(first: first, ageMilliseconds: age), now: now)
    }

    /// Adds `other`, which is of the same run.
    mutating func merge(_ other: RunState) {
        // A message that was delayed makes the beginning seem later.
        if let reported = other.beginning, reported.at < beginning?.at ?? .distantFuture {
            beginning = reported
        }
        if let reported = other.oldest { oldest = min(oldest ?? reported, reported) }
        isOldestFirst = isOldestFirst || other.isOldestFirst
        if let reported = other.newest { newest = max(newest ?? reported, reported) }
        if other.hasEnded { isEndAssumed = other.isEndAssumed && (isEndAssumed || !hasEnded) }
        hasEnded = hasEnded || other.hasEnded
    }
}
