internal import FreshetCore
internal import FreshetWire

/// Children that are being sent the history: in order, faster than the stream, until they have caught up with it and are
/// forwarded to like the others.
///
/// Paced, since a second of the stream in one burst does not fit a receive buffer of Linux's default size, nor a home's
/// uplink.
struct HistoryReplay {
    /// How fast a child catches up.
    enum Pace {
        /// At four times the stream's speed or more.
        case fast
        /// At a quarter more than the stream's speed.
        case slow
        /// Slowly at first, and faster by half the stream's speed each second until packets are lost.
        case rising
    }

    /// One child that catches up.
    struct Job {
        var link: UInt16
        var stripes: StripeSet
        /// The first packet that it wants.
        var first: Int64
        /// The next packet to send.
        var next: Int64
        var pace = Pace.fast
        /// The RTP timestamp of the first packet that it was sent, and when that was.
        var start: (timestamp: UInt32, time: Instant)?
        /// Until then it does not end while this member catches up itself, which would pass that burst on.
        var holdDeadline = Instant.zero
        var lastSent = Instant.zero
        var lastTimestamp: UInt32 = 0
        /// How much longer it may wait for retransmissions. On a lossy path it would otherwise never catch up.
        var yieldLimit = Nanoseconds.seconds(2)
        /// So many more retransmissions are taken for random loss. A full queue causes many.
        var toleratedCount = 4

        mutating func yield(_ interval: Nanoseconds, now: Instant) {
            guard start != nil, yieldLimit > .zero else { return }
            toleratedCount -= 1
            if pace == .rising, toleratedCount < 0 {
                pace = .slow
                start = (lastTimestamp, now)
            }
            start = start.map { ($0.timestamp, $0.time + interval) }
            yieldLimit = yieldLimit - interval
        }

        /// True when the packet with `timestamp` is due.
        mutating func isDue(_ timestamp: UInt32, now: Instant) -> Bool {
            if pace == .fast { return true }
            let start = start ?? (timestamp, now)
            self.start = start
            let duration = Nanoseconds(Int64(Int32(bitPattern: timestamp &- start.timestamp)) * 100_000 / 9)
            let milliseconds = (now - start.time).count / 1_000_000
            let gain = Nanoseconds.milliseconds(pace == .rising ? milliseconds * milliseconds / 4000 : 0)
            // After a longer pause the child would take its parent for silent.
            guard
                (duration - gain) * 4 / 5 <= now - start.time
                    || now - lastSent >= .milliseconds(70) / Int64(max(1, stripes.count))
            else {
                return false
            }
            lastSent = now
            lastTimestamp = timestamp
            return true
        }
    }

    /// How often a child that catches up is sent something.
    static let interval = Nanoseconds.milliseconds(2)
    /// Packets a child is sent at once, at least and at most.
    static let burst = 4...32
    /// A member has caught up within this time.
    private static let holdInterval = Nanoseconds.seconds(2)

    private(set) var jobs: [Job] = []
    /// When the next packets are due; `nil` when nobody catches up.
    private(set) var deadline: Instant?
    private var began = Instant.zero
    private var beganAt: Int64 = 0
    private(set) var packetInterval = Nanoseconds.milliseconds(5)
    /// Packets that a child is sent at once now.
    private(set) var perTurn = HistoryReplay.burst.lowerBound

    /// True while nobody catches up.
    var isEmpty: Bool { jobs.isEmpty }

    /// True when `link` is not up with `stripe` yet.
    func isCatchingUp(_ link: UInt16, _ stripe: Int) -> Bool {
        for job in jobs where job.link == link && job.stripes.has(stripe) { return true }
        return false
    }

    /// True when `link` is not up with some stripe yet.
    func isCatchingUp(_ link: UInt16) -> Bool { jobs.contains { $0.link == link } }

    /// Sends `stripes` to `link` from packet `next` on; `Int64.min` for all that is kept.
    mutating func begin(
        _ link: UInt16, _ stripes: StripeSet, from next: Int64, pace: Pace = .fast, now: Instant
    ) {
        // A paced job that went back for another stripe would send its own again, all at once.
        if pace != .fast { stop(link, keeping: StripeSet(first: StripeSet.countLimit).subtracting(stripes)) }
        for index in jobs.indices where jobs[index].link == link && pace == .fast {
            jobs[index].stripes.formUnion(stripes)
            jobs[index].first = min(jobs[index].first, next)
            jobs[index].next = min(jobs[index].next, next)
            return
        }
        var job = Job(link: link, stripes: stripes, first: next, next: next, pace: pace)
        if pace == .rising { job.holdDeadline = now + HistoryReplay.holdInterval }
        jobs.append(job)
        deadline = min(deadline ?? now, now)
    }

    /// Who has been sent what is after packet `sequence` of `stripe`, which comes only now: nobody else would send it.
    func missing(_ sequence: Int64, _ stripe: Int, _ body: (UInt16) -> Void) {
        for job in jobs where job.first <= sequence && sequence < job.next && job.stripes.has(stripe) {
            body(job.link)
        }
    }

    /// A packet is retransmitted on `link`. A paced replay stops rising, and leaves that packet its share of the path.
    mutating func noteRetransmission(on link: UInt16, now: Instant) {
        for index in jobs.indices where jobs[index].link == link {
            jobs[index].yield(packetInterval, now: now)
        }
    }

    /// The stream has ended, and children will not wait long for the rest.
    mutating func hurry() {
        for index in jobs.indices { jobs[index].pace = .fast }
    }

    /// `link` is gone.
    mutating func forget(_ link: UInt16) {
        jobs.removeAll { $0.link == link }
        if jobs.isEmpty { deadline = nil }
    }

    /// `stripes` are not sent to `link` any more.
    mutating func stop(_ link: UInt16, keeping stripes: StripeSet) {
        for index in jobs.indices where jobs[index].link == link {
            jobs[index].stripes.formIntersection(stripes)
        }
        jobs.removeAll { $0.stripes.isEmpty }
        if jobs.isEmpty { deadline = nil }
    }

    /// Measures the stream's own rate, so that who catches up gets four times as much, within ``burst``.
    mutating func noteHighest(_ sequence: Int64, now: Instant) {
        let duration = now - began
        if duration >= .seconds(1) {
            if duration < .seconds(3) {
                // Numbers leap when another source begins, and as far as a liar likes: no stream has more packets.
                let count = min(max(0, sequence &- beganAt), 1_000_000)
                let perSecond = count * 1_000_000_000 / duration.count
                packetInterval = duration / max(1, count)
                let wanted = Int(perSecond * 4 * HistoryReplay.interval.count / 1_000_000_000)
                perTurn = min(max(wanted, HistoryReplay.burst.lowerBound), HistoryReplay.burst.upperBound)
            }
            began = now
            beganAt = sequence
        }
    }

    /// Sends what is due: `packet` hands out the one with a number that is kept, `stripe` says where it belongs. Gives
    /// true when a child has caught up: it is to be forwarded to from now on. `isBehind`: this member has not.
    mutating func run(
        _ history: borrowing RepairSender, stripeCount: Int, isBehind: Bool = false, now: Instant,
        _ send: (borrowing Packet, UInt16) -> Bool
    ) -> Bool {
        guard let due = deadline, due <= now else { return false }
        deadline = now + HistoryReplay.interval
        var hasEnded = false
        for index in jobs.indices {
            if advance(index, history, stripeCount, now, send) { hasEnded = true }
        }
        let formerCount = jobs.count
        if hasEnded {
            let highest = history.keptNumbers?.upperBound
            jobs.removeAll { job in
                if isBehind, job.pace != .fast, now < job.holdDeadline { return false }
                return highest.map { job.next > $0 } ?? true
            }
        }
        if jobs.isEmpty { deadline = nil }
        return jobs.count < formerCount
    }

    /// Sends job `index` its share; true when it has caught up.
    private mutating func advance(
        _ index: Int, _ history: borrowing RepairSender, _ stripeCount: Int, _ now: Instant,
        _ send: (borrowing Packet, UInt16) -> Bool
    ) -> Bool {
        guard let kept = history.keptNumbers else { return true }
        let highest = kept.upperBound
        var job = jobs[index]
        // The packets that have left the history are not waited for.
        if job.next < kept.lowerBound { job.start = nil }
        job.next = max(job.next, kept.lowerBound)
        var left = perTurn
        while left > 0, job.next <= highest {
            if job.stripes.carries(job.next, stripeCount: stripeCount) {
                let sent = history.withKept(job.next) {
                    job.isDue($0.info.rtpTimestamp, now: now) && send($0, job.link)
                }
                if sent == false { break }
                if sent == true { left -= 1 }
            }
            job.next &+= 1
        }
        jobs[index] = job
        return job.next > highest
    }
}
