internal import FreshetCore

/// One receiver that sends NACKs, as the sender knows it.
struct RepairPeer: Sendable {
    var lastHeard: Instant
    var budget: RepairBudget
    var pacer = RetransmissionPacer()
    /// The round trip that the peer reported in its last request.
    var reportedRoundTrip = Nanoseconds.zero
    /// True for a peer that sends RIST's NACKs: its round trip is ours to measure.
    var wantsEcho = false
    /// True once it sent one of Freshet's requests: it understands heartbeats.
    var isFreshet = false
    /// It gets the stream by multicast, so it is sent nothing that it has not requested.
    var isParked = false
    var nextEcho = Instant.zero
    var owed: (stamp: UInt64, arrival: Instant)?
    var queuedCount = 0
    /// Its token bucket: how many packets it may still request. That limits work, not bytes.
    var tokenCount = RepairPeer.tokenLimit
    var lastRefillTime: Instant
    /// When it is sent the highest number again, in the pause that began with the packet of that instant.
    var heartbeatDue = Instant.distantFuture
    var heartbeatPause = Instant.distantFuture
    /// Packets that it was promised again since somebody last looked.
    var missedCount = 0
    /// The same in all.
    private(set) var missedTotal = 0
    /// The same between the last two looks, and how often somebody has looked.
    var takenMissedCount = 0
    var takeCount = 0
    /// Until the deadline, its requests for packets before this one are not served.
    var skip = (before: Int64.min, deadline: Instant.zero)
    /// The first packet that it was sent. Another parent has lost the earlier ones.
    var firstSent = Int64.min
    var congestion = PeerCongestion()

    /// Requests of a plain RIST receiver that were served since `requestedSince` packets had been sent, and the share of
    /// packets that it requested lately, in parts per million.
    private var requestedCount = 0
    private var requestedSince: UInt64 = 0
    private var requestedShare = 0
    var echo = EchoExchange()

    static let tokenLimit = 20_000
    /// From which share on a copy alone will not do: the retransmission is lost as often as the packet was.
    private static let copyFrom = 30_000

    init(now: Instant, mediaBytes: Int, floor: Int) {
        lastHeard = now
        lastRefillTime = now
        budget = RepairBudget(mediaBytes: mediaBytes, floor: floor)
    }

    /// One packet is requested; false when the peer has requested too much lately (500 a millisecond, for long).
    mutating func takeToken(_ now: Instant) -> Bool {
        if tokenCount > 0 {
            tokenCount -= 1
            return true
        }
        let elapsed = (now - lastRefillTime).count / 2_000
        if elapsed < 100 { return false }
        tokenCount = Int(min(elapsed, Int64(RepairPeer.tokenLimit))) - 1
        lastRefillTime = now
        return true
    }

    /// A plain RIST receiver's request is served, `packetCount` packets having been sent so far: with so many copies.
    mutating func takeCopies(packetCount: UInt64) -> Int {
        requestedCount += 1
        let sent = packetCount &- requestedSince
        // At the beginning sooner: some receivers request what they miss then once only.
        if sent >= (requestedSince == 0 ? 64 : 512) {
            requestedShare = (requestedShare + requestedCount * 1_000_000 / Int(min(sent, 1 << 40))) / 2
            requestedCount = 0
            requestedSince = packetCount
        }
        return requestedShare >= RepairPeer.copyFrom ? 2 : 1
    }

    /// A request is served, `packetCount` packets having been sent so far.
    mutating func noteMissed(packetCount: UInt64, now: Instant) {
        missedCount += 1
        missedTotal &+= 1
        let roundTrip = isFreshet ? reportedRoundTrip : echo.roundTrip.smoothed ?? .zero
        congestion.noteRequest(roundTrip: roundTrip, packetCount: packetCount, now: now)
    }

    /// How long after a repair the same request says nothing new.
    var holdOff: Nanoseconds {
        let known =
            echo.roundTrip.smoothed ?? (reportedRoundTrip.count > 0 ? reportedRoundTrip : .milliseconds(12))
        return max(known / 5 * 4, .milliseconds(2))
    }
}
