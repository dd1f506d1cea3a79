internal import FreshetCore
internal import FreshetWire

/// Limits the time spent on signature checks that fail: 50 a second for each sender, and 500 for all senders together
/// that do not feed this node. Also counts each sender's bad packets.
struct FailureLimit {
    private struct Sender {
        var address: PeerAddress
        /// A token bucket as one instant: each failure moves it on, and it may be up to ``burst`` ahead of the time.
        var busyUntil = Instant.zero
        var lastFailure = Instant.zero
        var offenceCount = 0
        var blamedUntil = Instant.zero
    }

    private static let senderInterval = Nanoseconds.milliseconds(20)
    private static let sharedInterval = Nanoseconds.milliseconds(2)
    /// So much of the limit may be used at once. All strangers together then stall the thread for 10 ms.
    private static let burst = Nanoseconds.milliseconds(200)
    private static let senderLimit = 32
    /// Bad packets after which a parent is left.
    private static let offenceLimit = 3
    /// The time that a move to another parent is given, before the same one is left again.
    private static let blameInterval = Nanoseconds.seconds(1)

    private var senders: [Sender] = []
    private var sharedBusyUntil = Instant.zero

    init() { senders.reserveCapacity(FailureLimit.senderLimit) }

    /// True when a signature from `address` may be checked now.
    func allows(_ address: PeerAddress, isFeeding: Bool, now: Instant) -> Bool {
        let limit = now + FailureLimit.burst
        return (isFeeding || sharedBusyUntil < limit)
            && !senders.contains { $0.address == address && $0.busyUntil >= limit }
    }

    /// A signature from `address` was checked in vain.
    mutating func charge(_ address: PeerAddress, isFeeding: Bool, now: Instant) {
        let index = index(of: address, now: now)
        senders[index].busyUntil = max(senders[index].busyUntil, now) + FailureLimit.senderInterval
        if !isFeeding { sharedBusyUntil = max(sharedBusyUntil, now) + FailureLimit.sharedInterval }
    }

    /// The parent at `address` has sent a bad packet; true when it is time to leave it.
    mutating func blame(_ address: PeerAddress, now: Instant) -> Bool {
        let index = index(of: address, now: now)
        senders[index].offenceCount += 1
        guard senders[index].offenceCount >= FailureLimit.offenceLimit, now >= senders[index].blamedUntil
        else {
            return false
        }
        senders[index].blamedUntil = now + FailureLimit.blameInterval
        return true
    }

    /// The entry of `address`. In a full table it replaces the one that has not failed for longest.
    private mutating func index(of address: PeerAddress, now: Instant) -> Int {
        var index = senders.firstIndex { $0.address == address } ?? senders.count
        if index == FailureLimit.senderLimit {
            index = senders.indices.min { senders[$0].lastFailure < senders[$1].lastFailure } ?? 0
            senders[index] = Sender(address: address)
        } else if index == senders.count {
            senders.append(Sender(address: address))
        }
        senders[index].lastFailure = now
        return index
    }
}
