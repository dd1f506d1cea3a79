public import FreshetCore
internal import FreshetWire

extension RepairReceiver {
    // MARK: Control that comes in

    /// An RTCP datagram came from the source: sender reports, heartbeats, round trip requests and answers.
    ///
    /// The round trip ends at `arrival`, where it is known; what the datagram waited for after that is not the path's
    /// delay.
    public mutating func read(_ control: RawSpan, arrival: Instant? = nil, now: Instant) {
        guard var packets = CompoundPacket(parsing: control, allowsReducedSize: true) else { return }
        while let packet = packets.next() {
            if let sent = SenderReport(packet) {
                report.note(sent, now: now)
            } else if let heartbeat = Heartbeat(packet) {
                note(heartbeat, now: now)
            } else if let echo = RoundTripEcho(packet) {
                if echo.isResponse {
                    self.echo.note(echo, now: arrival ?? now)
                } else {
                    owedEcho = (echo.stamp, now)
                }
            }
        }
    }

    private mutating func note(_ heartbeat: Heartbeat, now: Instant) {
        guard heartbeat.ssrc & ~1 == mediaSSRC, heartbeat.packetCount > 0, highest != .min else { return }
        isFreshetPeer = true
        // Both ends may count from different multiples of 2^16.
        let step =
            UInt16(truncatingIfNeeded: heartbeat.highestSequence) &- UInt16(truncatingIfNeeded: highest)
        let last = highest &+ Int64(Int16(bitPattern: step))
        if followsHeartbeats { noteHighest(last, now: now) }
        guard configuration.wantsHead, !isHeadKnown, heartbeat.packetCount < 1 << 20 else { return }
        isHeadKnown = true
        let first = last &+ 1 &- Int64(heartbeat.packetCount)
        if firstSequence &- first <= SequenceJump.limit { noteFirst(first, now: now) }
    }

    // MARK: Time

    /// When the receiver wants to be advanced and drained again; `nil` when it waits for packets only.
    public var nextDeadline: Instant? {
        // Before the first packet nobody knows whose stream it is, and nothing can be said.
        guard mediaSSRC != nil else { return nil }
        if owedEcho != nil || isNackDue { return lastArrival }
        let next = min(nextVisit, nextReport)
        return next == .distantFuture ? nil : next
    }

    /// What the policy knows about the link.
    var link: RepairPolicy.Link {
        let assumed = configuration.assumedRoundTrip
        let known = echo.roundTrip.smoothed ?? assumed
        let tick = Nanoseconds(min(max(known.count / 16, 1_000_000), 5_000_000))
        let margin = max(known / 32, .microseconds(500))
        let inFlight = echo.roundTrip.soonest(assumed).count / max(meanInterval, 1000)
        return RepairPolicy.Link(
            // While the round trip is unknown, no second round is planned that would fit only a short one.
            soonest: echo.roundTrip.soonest(min(assumed, latency / 2)),
            // Requests follow each other by a quarter of a tick where there is more to request.
            latest: echo.roundTrip.latest(margin: margin + tick / 4, assumed), latency: latency, tick: tick,
            loss: loss.partsPerMillion, burst: loss.burst, interval: Nanoseconds(meanInterval),
            retransmitsOnce: isFreshetPeer,
            hasFEC: isFreshetPeer && configuration.acceptsFEC && !avoidsFEC
                && inFlight < RepairReceiver.fecReach,
            isRelayed: configuration.isRelayed)
    }

    /// Time has come: gaps are given up, rounds begin.
    public mutating func advance(to now: Instant) {
        if now < nextVisit { return }
        stalls.noteCall(at: now, due: nextVisit)
        excuseStalls(now)
        let silence = stalls.silence(at: now, limit: latency)
        while let gap = gaps.popSettled(now: now - silence) {
            if !gap.isFilled { giveUp(gap) }
        }
        var visit = Instant.distantFuture
        if gaps.count > 0 {
            visit = gaps[0].deadline + silence
            visitAll(now, link, &visit)
        }
        nextVisit = max(visit, now + .microseconds(50))
        if isNackDue { nackCursor = .min }
    }

    /// What is missing is waited for as much longer as everything stood still meanwhile: so does playout.
    private mutating func excuseStalls(_ now: Instant) {
        guard stalls.span(since: now - latency * 2) > .zero else { return }
        for index in 0..<gaps.count where !gaps[index].isFilled {
            let noticed = gaps[index].noticed
            let duration = stalls.span(since: noticed)
            if duration > .zero { gaps[index].deadline = noticed + latency + duration }
        }
    }

    /// By when a repair has to come. Playout keeps a record of stalls too, and may have seen a short one otherwise: a
    /// retransmission that came only just in time by this one could be too late there.
    private func wanted(_ gap: Gap) -> Instant {
        gap.deadline - min(max(gap.deadline - gap.noticed - latency, .zero), .milliseconds(2))
    }

    private mutating func giveUp(_ gap: Gap) {
        statistics.lost += 1
        if configuration.fitsLatency, gap.rounds > 0 { givenUp.note(gap) }
    }

    private mutating func visitAll(_ now: Instant, _ link: RepairPolicy.Link, _ visit: inout Instant) {
        let spacing = link.tick / 4
        for index in 0..<gaps.count {
            let gap = gaps[index]
            if gap.isFilled || gap.deadline <= now { continue }
            if gap.nextRound <= now { beginRound(index, now, link) }
            visit = min(visit, gaps[index].nextRound)
            guard gaps[index].nacksLeft > 0 else { continue }
            if gaps[index].nextNackTime <= now, now - lastNackTime >= spacing || lastNackTime == .zero {
                isNackDue = true
            } else {
                visit = min(visit, max(gaps[index].nextNackTime, lastNackTime + spacing))
            }
        }
    }

    private mutating func beginRound(_ index: Int, _ now: Instant, _ link: RepairPolicy.Link) {
        var gap = gaps[index]
        let slack = wanted(gap) - now
        var plan = configuration.policy.plan(
            slack: slack, spent: Int(gap.spentQuarters), isFirst: gap.rounds == 0, link)
        if throttle.setting.isActive {
            plan = throttle.limit(
                plan, isFirst: gap.rounds == 0, slack: slack, roundTrip: echo.roundTrip.smoothed ?? .zero,
                position: highest / stride)
        }
        statistics.choices[plan.choice.rawValue] += 1
        if gap.rounds > 0, RepairPolicy.nacksOthers(slack: slack, link) { gap.lateRounds &+= 1 }
        gap.nextRound = plan.nextRound.map { now + $0 } ?? .distantFuture
        gap.nacksLeft = Int16(plan.nackCount)
        gap.nackDeadline = now + plan.nackWindow
        gap.nextNackTime = now
        gap.nackInterval = link.tick
        if !link.retransmitsOnce, plan.nackCount > 1 {
            // Each request is a copy of its own.
            gap.nackInterval = max(
                .milliseconds(1), min(spacing(link), plan.nackWindow / Int64(plan.nackCount)))
        } else if !link.retransmitsOnce, link.loss >= RepairReceiver.repeatFrom, plan.choice != .hopeless,
            !throttle.setting.isActive
        {
            // Requests are lost too. What was retransmitted less than a round trip ago is not sent again.
            gap.nacksLeft = 2
        }
        gap.quarterCopies = UInt8(clamping: plan.quarterCopies)
        gap.spentQuarters = UInt8(clamping: Int(gap.spentQuarters) + plan.quarterCopies)
        gap.allowsFEC = plan.choice == .fec
        if gap.allowsFEC { hasRequestedFEC = true }
        if plan.choice != .hopeless { gap.rounds = min(gap.rounds + 1, 127) }
        gaps[index] = gap
    }

    /// Time between two copies of one packet: two packets, or four bursts of loss, of which one in fifty lasts as long. The
    /// source sends them closer where there is less time.
    func spacing(_ link: RepairPolicy.Link) -> Nanoseconds {
        let packets = link.burst > 1 ? Int64(link.burst) * 4 : 2
        return Nanoseconds(min(max(meanInterval, 10_000) * packets, 200_000_000))
    }

    // MARK: Control that goes out

    /// A report and the name, as every compound packet begins (RFC 3550 §6.1).
    private func begin(_ writer: inout CompoundWriter, _ block: ReportBlock? = nil) {
        if let block {
            writer.writeReceiverReport(ssrc: configuration.ssrc, block: block)
        } else {
            writer.writeReceiverReport(ssrc: configuration.ssrc)
        }
        writer.writeDescription(ssrc: configuration.ssrc, name: configuration.name)
    }

    /// Writes an answer to a source that has sent reports and no media yet into `bytes`, and gives its length: who waits
    /// for a sign that somebody is there begins then.
    public func writeGreeting(into bytes: inout MutableRawSpan) -> Int {
        var writer = CompoundWriter(&bytes)
        begin(&writer)
        return writer.byteCount
    }

    /// Writes the next RTCP datagram that is due at `now` into `bytes` (1,400 bytes are always enough) and gives
    /// its length; `nil` when there is none. To be called until it says so.
    public mutating func nextTransmit(into bytes: inout MutableRawSpan, now: Instant) -> Int? {
        guard let ssrc = mediaSSRC else { return nil }
        requestDetour = nil
        if owedEcho != nil { return count(writeEchoResponse(into: &bytes, ssrc, now)) }
        if isNackDue {
            let length = writeRequest(into: &bytes, ssrc, now)
            if length > 0 { return count(length) }
        }
        if now >= nextReport { return count(writeReport(into: &bytes, ssrc, now)) }
        return nil
    }

    private mutating func count(_ byteCount: Int) -> Int {
        statistics.controlBytes += byteCount
        return byteCount
    }

    private mutating func writeEchoResponse(
        into bytes: inout MutableRawSpan, _ ssrc: UInt32, _ now: Instant
    ) -> Int {
        guard let owed = owedEcho else { return 0 }
        owedEcho = nil
        var writer = CompoundWriter(&bytes)
        begin(&writer)
        let delay = UInt32(clamping: (now - owed.arrival).count / 1000)
        writer.write(
            RoundTripEcho(isResponse: true, mediaSSRC: ssrc, stamp: owed.stamp, delayMicroseconds: delay))
        return writer.byteCount
    }

    private mutating func writeReport(into bytes: inout MutableRawSpan, _ ssrc: UInt32, _ now: Instant) -> Int
    {
        let isKnown = echo.roundTrip.smoothed != nil
        // At first a lost echo costs most; a source that never answers is not to be pestered.
        nextReport =
            now + (isKnown ? configuration.reportInterval : min(echo.interval, configuration.reportInterval))
        if now < measuresUntil { nextReport = min(nextReport, now + .milliseconds(100)) }
        ageTolerance(now)
        if configuration.fitsLatency { fitLatency(now) }
        let block = report.block(
            ssrc: ssrc, highest: highest, stride: stride, now: now)
        var writer = CompoundWriter(&bytes)
        begin(&writer, block)
        writer.write(echo.request(mediaSSRC: ssrc, now: now, random: &random))
        return writer.byteCount
    }

    /// Brings the latency to what the link needs, judged by its round trip and its loss, and by how long repairs took.
    private mutating func fitLatency(_ now: Instant) {
        let share = loss.partsPerMillion
        // One round where next to nothing is lost, and the more the more of the retransmissions are lost too.
        let halves = share < 500 ? 3 : share < 70_000 ? 5 : share < 150_000 ? 6 : 8
        // Right after a change of route the variation is the change itself.
        let spread = min(echo.roundTrip.variation * 2, echo.roundTrip.smoothed ?? .zero)
        let jitter = spread + tolerance + .milliseconds(5)
        latencyControl.update(
            now: now, roundTrip: echo.roundTrip.smoothed, roundsInHalves: halves, jitter: jitter)
        if latencyControl.target != latency { setLatency(latencyControl.target) }
    }

    /// Reordering that is not seen any more is not waited for: after 5 s without, the timeout shrinks by a sixteenth every
    /// 100 ms.
    private mutating func ageTolerance(_ now: Instant) {
        guard now - reorderedAt > .seconds(5) else { return }
        let steps = max(1, configuration.reportInterval.count / 100_000_000)
        for _ in 0..<min(steps, 64) where tolerance > .zero { tolerance = tolerance / 16 * 15 }
    }

    private mutating func writeRequest(into bytes: inout MutableRawSpan, _ ssrc: UInt32, _ now: Instant)
        -> Int
    {
        lastNackTime = now
        let link = link
        let length =
            isFreshetPeer
            ? writeRepairRequest(into: &bytes, ssrc, now, link) : writeNACK(into: &bytes, ssrc, now, link)
        if length > 0 { statistics.requests += 1 }
        return length
    }

    /// True when gap `index` belongs into the request of `now`; counts it as requested.
    private mutating func takeNack(_ index: Int, _ now: Instant, _ link: RepairPolicy.Link) -> Bool {
        let gap = gaps[index]
        guard !gap.isFilled, gap.nacksLeft > 0 else { return false }
        if gap.nackDeadline < now {
            gaps[index].nacksLeft = 0
            return false
        }
        // One that is not due yet goes along for free; one that nearly is counts as requested.
        let isDue = gap.nextNackTime <= now + link.tick / 2
        if !isDue { return isFreshetPeer }
        gaps[index].nacksLeft -= 1
        gaps[index].nextNackTime = now + gap.nackInterval
        if gaps[index].nacksLeft > 0 { nextVisit = min(nextVisit, gaps[index].nextNackTime) }
        return true
    }

    private mutating func writeRepairRequest(
        into bytes: inout MutableRawSpan, _ ssrc: UInt32, _ now: Instant, _ link: RepairPolicy.Link
    ) -> Int {
        var base: Int64 = 0
        var used = 0
        var index = gaps.index(from: nackCursor)
        while index < gaps.count {
            // What is requested from another peer goes into the next datagram.
            if used > 0, gaps[index].nacksLeft > 0, gaps[index].detour != requestDetour { break }
            guard takeNack(index, now, link) else {
                index += 1
                continue
            }
            let gap = gaps[index]
            if used == 0 { (base, requestDetour) = (gap.sequence, gap.detour) }
            guard add(gap, base: base, now, link, used: &used) else { break }
            index += 1
        }
        isNackDue = index < gaps.count
        if isNackDue { nackCursor = gaps[index].sequence }
        if used == 0 { return 0 }
        let request = RepairRequest(
            senderSSRC: configuration.ssrc, mediaSSRC: ssrc, spacing: RepairRequest.tenths(spacing(link)),
            roundTrip: RepairRequest.tenths(echo.roundTrip.smoothed ?? .zero), base: base)
        var writer = CompoundWriter(&bytes)
        writer.write(request, entries: entries.span.extracting(first: used))
        return writer.byteCount
    }

    /// Puts `gap` into the entries; false when the datagram is full.
    private mutating func add(
        _ gap: Gap, base: Int64, _ now: Instant, _ link: RepairPolicy.Link, used: inout Int
    ) -> Bool {
        let offset = gap.sequence &- base
        if offset > 0xFFFF { return false }
        let window = RepairRequest.tenths(wanted(gap) - now - link.soonest - .microseconds(200))
        let round = gap.rounds &- 1
        if used > 0 {
            let last = entries[used - 1]
            let step = offset &- Int64(last.offset)
            if step <= 16, last.round == round, last.quarterCopies == gap.quarterCopies,
                last.allowsFEC == gap.allowsFEC, abs(Int(last.window) - Int(window)) <= 10
            {
                entries[used - 1].lostMask |= 1 << UInt16(step &- 1)
                entries[used - 1].window = min(last.window, window)
                return true
            }
        }
        if used >= RepairRequest.entryLimit { return false }
        entries[used] = RepairEntry(
            offset: UInt16(offset), round: round, allowsFEC: gap.allowsFEC,
            quarterCopies: gap.quarterCopies, window: window)
        used += 1
        return true
    }

    private mutating func writeNACK(
        into bytes: inout MutableRawSpan, _ ssrc: UInt32, _ now: Instant, _ link: RepairPolicy.Link
    ) -> Int {
        var used = 0
        var index = gaps.index(from: nackCursor)
        while index < gaps.count {
            guard takeNack(index, now, link) else {
                index += 1
                continue
            }
            guard addNACK(gaps[index].sequence, used: &used) else { break }
            index += 1
        }
        isNackDue = index < gaps.count
        if isNackDue { nackCursor = gaps[index].sequence }
        if used == 0 { return 0 }
        requestDetour = 0
        var writer = CompoundWriter(&bytes)
        begin(&writer)
        if configuration.usesRanges {
            writer.writeRequest(mediaSSRC: ssrc, ranges: nackRanges.span.extracting(first: used))
        } else {
            writer.writeRequest(
                senderSSRC: configuration.ssrc, mediaSSRC: ssrc,
                entries: nackEntries.span.extracting(first: used))
        }
        return writer.byteCount
    }

    private mutating func addNACK(_ sequence: Int64, used: inout Int) -> Bool {
        let number = UInt16(truncatingIfNeeded: sequence)
        if used > 0 {
            if configuration.usesRanges {
                let last = nackRanges[used - 1]
                if number &- last.first == last.additionalCount &+ 1, last.additionalCount < .max - 1 {
                    nackRanges[used - 1].additionalCount += 1
                    return true
                }
            } else {
                let step = number &- nackEntries[used - 1].packetID
                if step >= 1, step <= 16 {
                    nackEntries[used - 1].lostMask |= 1 << (step - 1)
                    return true
                }
            }
        }
        if used >= RepairReceiver.nackLimit { return false }
        nackRanges[used] = NACKRange(first: number, additionalCount: 0)
        nackEntries[used] = NACKEntry(packetID: number, lostMask: 0)
        used += 1
        return true
    }
}
