import FreshetCore
import FreshetWire

/// Asking members for a sign of life: a ping tells the dead from the deaf (figure 8, step 808).
extension Coordinator {
    /// Sends a small data echo: it measures at sign-up, and later tells whether somebody is there.
    mutating func ping(_ member: Int) {
        guard records[member].connection != nil, records[member].pingSent == nil else { return }
        serial &+= 1
        records[member].pingSerial = serial
        records[member].pingSent = now
        send(.probe(ProbeMessage(serial: serial)), to: member)
    }

    /// Pings a member that somebody complains of; silence means that it failed (step 808).
    mutating func pingUrgently(_ member: Int) {
        guard member != source, records[member].pingDeadline == nil else { return }
        records[member].pingSent = nil
        ping(member)
        records[member].pingDeadline = now + configuration.pingTimeout
        watch(member)
    }

    /// True when `member` was asked for a sign of life and should have given it by now.
    func isSilent(_ member: Int) -> Bool {
        guard let sent = records[member].pingSent, records[member].pingDeadline != nil else { return false }
        return now - sent > probeTrip(member) * 2 + Coordinator.answerMargin
    }

    /// When all primaries of `stripe` are silent nobody has it, and the source has no place for others until they are out.
    /// Then its silent relays have less time: to err about one takes nothing from those below. They go together, or those
    /// that are left, with their high branches, would be given the places at the source.
    mutating func hastenVerdicts(on stripe: Int) {
        guard now >= nextHastening, let source, forest[source, stripe].childCount > 0,
            forest.children(source, stripe).allSatisfy({ isOverdue($0) })
        else { return }
        // Thousands starve then, and each says so.
        nextHastening = now + .milliseconds(5)
        let suspects = watched.filter {
            (forest[$0, stripe].childCount > 0 || forest.parent($0, stripe) == source)
                && unanswered($0) > configuration.pingTimeout / 4
        }
        // Where most are silent it may be the coordinator that hears nothing.
        guard suspects.allSatisfy({ isOverdue($0) }), 2 * suspects.count < memberCount else { return }
        for member in suspects { records[member].pingDeadline = now }
    }

    /// For how long `member` owes a sign of life; zero when it owes none, or its time is over.
    private func unanswered(_ member: Int) -> Nanoseconds {
        guard let deadline = records[member].pingDeadline, deadline > now else { return .zero }
        return configuration.pingTimeout - (deadline - now)
    }

    /// True when `member` owes a sign of life for half of the time that it has, and for longer than its answers take.
    private func isOverdue(_ member: Int) -> Bool {
        unanswered(member) >= max(configuration.pingTimeout / 2, probeTrip(member) + Coordinator.answerMargin)
    }

    /// What an answer may take beyond its way.
    private static let answerMargin = Nanoseconds.milliseconds(50)

    /// The round trip to `member`; a long one before it is known.
    private func probeTrip(_ member: Int) -> Nanoseconds {
        let trip = records[member].probeMicroseconds
        return .microseconds(Int64(trip == 0 ? 125_000 : trip))
    }

    /// True when `member` or somebody above it is silent.
    func isBelowSilence(_ member: Int, _ stripe: Int) -> Bool {
        guard !watched.isEmpty else { return false }
        var current: Int? = member
        for _ in 0..<AncestorPath.countLimit {
            guard let index = current else { return false }
            if isSilent(index) { return true }
            current = forest.parent(index, stripe)
        }
        return false
    }

    mutating func noteProbe(_ member: Int, serial: UInt32) {
        guard let sent = records[member].pingSent, serial == records[member].pingSerial else {
            tally.ignoredCount += 1
            return
        }
        let took = Int32(clamping: max(1, (now - sent).count / 1_000))
        let old = records[member].probeMicroseconds
        records[member].probeMicroseconds = old == 0 ? took : old + (took - old) / 4
        records[member].pingSent = nil
        records[member].pingDeadline = nil
        if member == source { dismissRival() }
    }

    func watchDeadline(_ member: Int) -> Instant? {
        let record = records[member]
        if record.isRemoved { return now }
        let absence = record.goneSince.map { $0 + configuration.absenceLimit }
        return earliest(absence, record.pingDeadline)
    }

    mutating func checkWatched() {
        guard !watched.isEmpty else { return }
        var kept: [Int] = []
        var failed: [Int] = []
        for member in watched {
            let record = records[member]
            guard !record.isRemoved, let deadline = watchDeadline(member) else {
                records[member].isWatched = false
                continue
            }
            if deadline > now {
                kept.append(member)
                continue
            }
            records[member].pingDeadline = nil
            records[member].pingSent = nil
            records[member].isWatched = false
            tally.failedCount += 1
            failed.append(member)
        }
        watched = kept
        // All that are gone are known as such before the first orphan is given a parent.
        for member in failed { scheduleRemoval(member, after: .zero, isLast: false) }
        if !failed.isEmpty { checkRemovals() }
    }
}
