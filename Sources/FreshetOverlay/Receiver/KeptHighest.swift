internal import FreshetCore

/// The highest packet of a run that the reorder buffer keeps. It drops a packet far ahead if others follow within the
/// latency and none of them is near it.
struct KeptHighest {
    private struct Suspect {
        let number: Int64
        let arrival: Instant
        var isContradicted = false
    }

    private var confirmed: Int64
    private var suspect: Suspect?

    init(first: Int64) { confirmed = first }

    var number: Int64 {
        guard let suspect, !suspect.isContradicted else { return confirmed }
        return max(confirmed, suspect.number)
    }

    @inline(__always)
    mutating func note(_ number: Int64, latency: Nanoseconds, now: Instant) {
        guard suspect == nil, number &- confirmed <= SequenceJump.limit else {
            return noteBesideJump(number, latency: latency, now: now)
        }
        confirmed = max(confirmed, number)
    }

    @inline(never)
    private mutating func noteBesideJump(_ next: Int64, latency: Nanoseconds, now: Instant) {
        if let arrival = suspect?.arrival, now - arrival >= latency {
            confirmed = number
            suspect = nil
        }
        if next &- confirmed <= SequenceJump.limit {
            confirmed = max(confirmed, next)
            suspect?.isContradicted = true
        } else if let other = suspect?.number, next != other, abs(next &- other) <= SequenceJump.limit {
            confirmed = max(next, other)
            suspect = nil
        } else if next > suspect?.number ?? .min {
            suspect = Suspect(number: next, arrival: now)
        }
    }
}
