public import FreshetCore
internal import FreshetWire

extension RepairSender {
    // MARK: Control that comes in

    /// An RTCP datagram came from `peer`: requests, round trip requests and answers. A peer that `isParked` gets the
    /// stream by multicast: what it requests and is missing here too is sent when it comes.
    /// - Parameter pacingInterval: The time between packets to a peer behind a shared uplink.
    public mutating func read(
        _ control: RawSpan, from peer: Peer, isParked: Bool = false, pacingInterval: Nanoseconds? = nil,
        now: Instant
    ) {
        read(control, from: peer, isParked: isParked, pacing: LinkPacing(interval: pacingInterval), now: now)
    }

    mutating func read(_ control: RawSpan, from peer: Peer, isParked: Bool, pacing: LinkPacing, now: Instant)
    {
        guard var packets = CompoundPacket(parsing: control, allowsReducedSize: true) else { return }
        let peerIndex = peerIndex(of: peer, now)
        peers[peerIndex].isParked = isParked
        peers[peerIndex].pacer.packetInterval = pacing.interval.map { min($0, Nanoseconds(meanInterval)) }
        peers[peerIndex].pacer.crossesUplink = pacing.crossesUplink
        peers[peerIndex].pacer.noteReplay(of: pacing.backlog, now: now)
        while let packet = packets.next() {
            if let request = RepairRequest(packet) {
                take(request, packet, peerIndex, now)
            } else if let request = RetransmissionRequest(packet) {
                take(request, packet, peerIndex, now)
            } else if let echo = RoundTripEcho(packet) {
                take(echo, peerIndex, now)
            }
        }
    }

    /// Where `peer` stands in the table; it is put there when it is new.
    mutating func peerIndex(of peer: Peer, _ now: Instant) -> Int {
        if let peerIndex = roll.firstIndex(of: peer) {
            peers[peerIndex].lastHeard = now
            return peerIndex
        }
        let peerIndex = peers.count < configuration.maximumPeers ? peers.count : stalestIndex
        seat(peer, at: peerIndex, heard: now)
        return peerIndex
    }

    /// Of those for whom nothing waits, who was not heard for longest.
    private var stalestIndex: Int {
        var stalest = 0
        for index in peers.indices where peers[index].queuedCount == 0 {
            if peers[index].lastHeard < peers[stalest].lastHeard || peers[stalest].queuedCount > 0 {
                stalest = index
            }
        }
        return stalest
    }

    /// `peer`, of which nothing is known, has `peerIndex` from now on: somebody's, or the next new one.
    mutating func seat(_ peer: Peer, at peerIndex: Int, heard: Instant) {
        var new = RepairPeer(now: heard, mediaBytes: statistics.mediaBytes, floor: configuration.budgetFloor)
        guard peerIndex < peers.count else {
            roll.append(peer)
            return peers.append(new)
        }
        new.queuedCount = peers[peerIndex].queuedCount
        deferred.forget(peerIndex)
        roll[peerIndex] = peer
        peers[peerIndex] = new
        settlePeers()
    }

    private mutating func take(_ echo: RoundTripEcho, _ peerIndex: Int, _ now: Instant) {
        if echo.isResponse {
            peers[peerIndex].echo.note(echo, now: now)
        } else {
            peers[peerIndex].owed = (echo.stamp, now)
            isControlDue = true
        }
    }

    private mutating func take(
        _ request: RepairRequest, _ packet: borrowing RTCPPacket, _ peerIndex: Int, _ now: Instant
    ) {
        guard request.mediaSSRC == ssrc & ~1, let highest = history.highest else { return }
        statistics.requests += 1
        if !peers[peerIndex].isFreshet || peers[peerIndex].wantsEcho {
            peers[peerIndex].isFreshet = true
            peers[peerIndex].wantsEcho = false
            settlePeers()
        }
        if request.roundTrip > 0 {
            peers[peerIndex].reportedRoundTrip = RepairRequest.duration(tenths: request.roundTrip)
        }
        // A receiver that joined late may count from another multiple of 2^16.
        // Multicast may reach a parked peer sooner than this sender.
        let newest = highest &+ (peers[peerIndex].isParked ? Int64(history.capacity) : 0)
        let isNear = request.base <= newest && request.base > highest &- 1 << 15
        let base = isNear ? request.base : history.extend(UInt16(truncatingIfNeeded: request.base)) ?? highest
        let spacing = RepairRequest.duration(tenths: request.spacing)
        for index in 0..<min(packet.repairEntryCount, RepairRequest.entryLimit) {
            guard let entry = packet.repairEntry(at: index) else { return }
            take(entry, base: base, spacing, peerIndex, now)
        }
    }

    private mutating func take(
        _ entry: RepairEntry, base: Int64, _ spacing: Nanoseconds, _ peerIndex: Int, _ now: Instant
    ) {
        var sequence = base &+ Int64(entry.offset)
        var mask = UInt32(entry.lostMask) << 1 | 1
        let window = RepairRequest.duration(tenths: entry.window)
        let holdOff = RoundHoldOff(roundTrip: peers[peerIndex].reportedRoundTrip, window: window)
        while mask != 0 {
            if mask & 1 != 0, peers[peerIndex].isParked, !history.contains(sequence) {
                if peers[peerIndex].takeToken(now) {
                    deferred.add(sequence, for: peerIndex, until: now + window, now: now)
                }
            } else if mask & 1 != 0, mayRequest(sequence, peerIndex, now) {
                let peer = roll[peerIndex].number
                if !isInFlight(sequence, peerIndex, now),
                    retransmissions.take(
                        sequence, peer: peer, round: Int32(entry.round), holdOff: holdOff, now: now)
                {
                    retransmit(sequence, entry, spacing, window, peerIndex, now)
                } else {
                    statistics.repeated += 1
                }
            }
            mask >>= 1
            sequence &+= 1
        }
    }

    private mutating func retransmit(
        _ sequence: Int64, _ entry: RepairEntry, _ spacing: Nanoseconds, _ window: Nanoseconds,
        _ peerIndex: Int,
        _ now: Instant
    ) {
        if sequence < peers[peerIndex].skip.before, now < peers[peerIndex].skip.deadline { return }
        if sequence >= peers[peerIndex].firstSent {
            peers[peerIndex].noteMissed(packetCount: packetCount, now: now)
        }
        let roundTrip = peers[peerIndex].reportedRoundTrip
        peers[peerIndex].pacer.noteRequest(sequence, roundTrip: roundTrip, now: now)
        let copies = wholeCopies(entry.quarterCopies)
        guard entry.allowsFEC, copies > 1, fec != nil else {
            // The last leaves a little before it would be too late: where losses come in bursts, others leave with it.
            let widest = copies > 1 ? (window - window / 8) / Int64(copies - 1) : .zero
            enqueue(sequence, copies, min(spacing, widest), due: now, end: now + window, peerIndex)
            return
        }
        // One copy at once; the rest as FEC, late enough to serve what will be missed until then.
        enqueue(sequence, 1, .zero, due: now, end: now + window, peerIndex)
        fec?.want(sequence, peer: roll[peerIndex].number, until: now + window, now: now)
        for step in 1..<copies {
            let due = now + Nanoseconds(window.count * Int64(step) / Int64(copies))
            enqueue(QueuedRepair.fec, 1, .zero, due: due, end: now + window, peerIndex)
        }
    }

    /// Packet `sequence` has come: the parked peers that wait for it get it.
    @inline(never)
    mutating func retransmitDeferred(_ sequence: Int64, _ now: Instant) {
        while let request = deferred.take(sequence, now: now) {
            enqueue(sequence, 1, .zero, due: now, end: request.deadline, request.peerIndex)
        }
    }

    /// True when this relay got the packet late itself and sent it on so short a while ago that the peer cannot have missed
    /// it: its NACK was sent earlier.
    private func isInFlight(_ sequence: Int64, _ peerIndex: Int, _ now: Instant) -> Bool {
        guard !peers[peerIndex].isParked, let sent = history.lateSince(sequence) else { return false }
        let reported = peers[peerIndex].reportedRoundTrip
        // A little more: the last request may have left just before the packet came.
        let trip = reported == .zero ? RepairSender.unknownRoundTrip : reported + reported / 8
        return now - sent < trip + .milliseconds(5)
    }

    /// The round trip of a peer that does not know it.
    private static let unknownRoundTrip = Nanoseconds.milliseconds(50)

    /// Quarters of copies as whole ones: the rest at random.
    private mutating func wholeCopies(_ quarters: UInt8) -> Int {
        let whole = max(Int(quarters), 4)
        return min(whole / 4 + (random.below(4) < UInt64(whole % 4) ? 1 : 0), 16)
    }

    private mutating func take(
        _ request: RetransmissionRequest, _ packet: borrowing RTCPPacket, _ peerIndex: Int, _ now: Instant
    ) {
        guard request.mediaSSRC == ssrc & ~1 || request.mediaSSRC == 0, history.highest != nil else { return }
        statistics.requests += 1
        if !peers[peerIndex].isFreshet, !peers[peerIndex].wantsEcho {
            peers[peerIndex].wantsEcho = true
            isControlDue = true
            settlePeers()
        }
        var left = RepairSender.namedLimit
        for index in 0..<request.entryCount where left > 0 {
            if request.form == .range {
                guard let range = packet.nackRange(at: index) else { return }
                take(range, peerIndex, now, &left)
            } else {
                guard let entry = packet.nackEntry(at: index), let first = history.extend(entry.packetID)
                else {
                    return
                }
                take(first, mask: UInt32(entry.lostMask) << 1 | 1, peerIndex, now)
            }
        }
    }

    /// Numbers that one datagram may request: a few bytes can name very many.
    private static let namedLimit = 4_096

    private mutating func take(_ range: NACKRange, _ peerIndex: Int, _ now: Instant, _ left: inout Int) {
        guard let first = history.extend(range.first), let highest = history.highest else { return }
        // What lies beyond the newest packet is not looked at one by one.
        let last = min(first &+ Int64(range.additionalCount), highest)
        statistics.unknown += Int(first &+ Int64(range.additionalCount) &- last)
        var sequence = max(first, highest &- Int64(history.capacity))
        while sequence <= last, left > 0 {
            retransmitOnce(sequence, peerIndex, now)
            sequence &+= 1
            left -= 1
        }
    }

    private mutating func take(_ first: Int64, mask: UInt32, _ peerIndex: Int, _ now: Instant) {
        var sequence = first
        var mask = mask
        while mask != 0 {
            if mask & 1 != 0 { retransmitOnce(sequence, peerIndex, now) }
            mask >>= 1
            sequence &+= 1
        }
    }

    private mutating func retransmitOnce(_ sequence: Int64, _ peerIndex: Int, _ now: Instant) {
        guard mayRequest(sequence, peerIndex, now) else { return }
        let holdOff = peers[peerIndex].holdOff
        guard retransmissions.take(sequence, peer: roll[peerIndex].number, holdOff: holdOff, now: now) else {
            statistics.repeated += 1
            return
        }
        peers[peerIndex].noteMissed(packetCount: packetCount, now: now)
        let copies = peers[peerIndex].takeCopies(packetCount: packetCount)
        let spacing = Nanoseconds(min(max(meanInterval * 2, 1_000_000), 10_000_000))
        enqueue(sequence, copies, spacing, due: now, end: now + .milliseconds(500), peerIndex)
    }

    /// True when the packet is there to be requested and the peer has a token left.
    private mutating func mayRequest(_ sequence: Int64, _ peerIndex: Int, _ now: Instant) -> Bool {
        if peers[peerIndex].pacer.backlog?.contains(sequence) == true { return false }
        statistics.requested += 1
        guard peers[peerIndex].takeToken(now) else {
            statistics.refused += 1
            return false
        }
        if history.contains(sequence) { return true }
        guard let highest = history.highest else { return false }
        if sequence > highest || highest &- sequence > 1 << 16 {
            statistics.unknown += 1
        } else {
            statistics.expired += 1
        }
        return false
    }

    private mutating func enqueue(
        _ sequence: Int64, _ copies: Int, _ spacing: Nanoseconds, due: Instant, end: Instant, _ peerIndex: Int
    ) {
        // No peer may take all the slots while another has need of one.
        let share = peers.count > 1 ? queue.capacity / 2 : queue.capacity
        guard !queue.isFull, peers[peerIndex].queuedCount < share else {
            statistics.refused += 1
            return
        }
        queue.push(
            QueuedRepair(
                due: due, end: end, sequence: sequence, spacing: spacing, peer: Int32(peerIndex),
                copies: Int32(copies)))
        peers[peerIndex].queuedCount += 1
    }

    // MARK: Control that goes out

    /// When the heartbeat of a stream that has paused is due; `nil` when the stream flows, or nobody would hear it.
    var nextHeartbeat: Instant? {
        guard packetCount > 0, hasFreshetPeer else { return nil }
        return plannedPause == lastMedia ? plannedHeartbeat : firstHeartbeat
    }

    /// A little after the last packet.
    private var firstHeartbeat: Instant {
        lastMedia + Nanoseconds(min(max(4 * meanInterval, 5_000_000), 100_000_000))
    }

    /// Works out when a heartbeat or an echo request is due: to be called whenever one of them has changed in that.
    mutating func settlePeers() {
        nextEcho = nil
        hasFreshetPeer = false
        var next = Instant.distantFuture
        for index in peers.indices {
            if peers[index].wantsEcho { nextEcho = earliest(nextEcho, peers[index].nextEcho) }
            if peers[index].isFreshet {
                hasFreshetPeer = true
                next = min(next, heartbeat(index))
            }
        }
        plannedHeartbeat = next == .distantFuture ? nil : next
        plannedPause = lastMedia
    }

    /// When peer `index` is to be sent the highest number: a little after the last packet, then ever more seldom, until the
    /// regular reports suffice (Holbrook, Singhal and Cheriton, "Log-based receiver-reliable multicast", 1995).
    private func heartbeat(_ index: Int) -> Instant {
        // One that was planned before the stream flowed on says nothing.
        guard peers[index].heartbeatPause == lastMedia else { return firstHeartbeat }
        let due = peers[index].heartbeatDue
        return due - lastMedia > .milliseconds(700) ? .distantFuture : due
    }

    /// Writes the next RTCP datagram that is due at `now` into `bytes` and says to whom it goes; `nil` when there
    /// is none. To be called until it says so. ``CompoundWriter/sufficientByteCount`` bytes are always enough.
    public mutating func nextTransmit(into bytes: inout MutableRawSpan, now: Instant) -> Transmit? {
        if isControlDue {
            for index in peers.indices {
                if let length = writeEchoes(into: &bytes, index, now) {
                    return Transmit(byteCount: length, peer: roll[index])
                }
            }
            isControlDue = false
        }
        guard let next = nextHeartbeat, next <= now else { return nil }
        for index in peers.indices where peers[index].isFreshet && heartbeat(index) <= now {
            let pause = now - lastMedia
            peers[index].heartbeatDue = now + max(pause, .milliseconds(5))
            peers[index].heartbeatPause = lastMedia
            settlePeers()
            return Transmit(byteCount: writeHeartbeat(into: &bytes), peer: roll[index])
        }
        return nil
    }

    private func writeHeartbeat(into bytes: inout MutableRawSpan) -> Int {
        var writer = CompoundWriter(&bytes)
        writer.writeReceiverReport(ssrc: ssrc)
        writer.writeDescription(ssrc: ssrc, name: configuration.name)
        writeHeartbeat(&writer)
        return writer.byteCount
    }

    /// A receiver learns from it who it has to do with, and what it misses at the tail.
    private func writeHeartbeat(_ writer: inout CompoundWriter) {
        guard packetCount > 0 else { return }
        writer.write(
            Heartbeat(ssrc: ssrc & ~1, highestSequence: history.highest ?? 0, packetCount: packetCount))
    }

    private mutating func writeEchoes(into bytes: inout MutableRawSpan, _ index: Int, _ now: Instant) -> Int?
    {
        let isEchoDue = peers[index].wantsEcho && peers[index].nextEcho <= now
        guard peers[index].owed != nil || isEchoDue else { return nil }
        var writer = CompoundWriter(&bytes)
        writer.writeReceiverReport(ssrc: ssrc)
        writer.writeDescription(ssrc: ssrc, name: configuration.name)
        if let owed = peers[index].owed {
            let delay = UInt32(clamping: (now - owed.arrival).count / 1000)
            writer.write(
                RoundTripEcho(
                    isResponse: true, mediaSSRC: ssrc & ~1, stamp: owed.stamp, delayMicroseconds: delay))
            writeHeartbeat(&writer)
            peers[index].owed = nil
        }
        if isEchoDue {
            writer.write(peers[index].echo.request(mediaSSRC: ssrc & ~1, now: now, random: &random))
            peers[index].nextEcho = now + peers[index].echo.interval
            settlePeers()
        }
        return writer.byteCount
    }
}
