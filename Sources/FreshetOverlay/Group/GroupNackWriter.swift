import FreshetCore
import FreshetWire

/// Packs the gaps that are due into NACKs, and a local repairer's gaps into loss notices.
struct GroupNackWriter {
    private var isNackDue = false
    private var isLossNoticeDue = false

    var hasWork: Bool { isNackDue || isLossNoticeDue }

    mutating func queueNack(for gap: inout GroupGap) {
        gap.phase = .nackDue
        isNackDue = true
    }

    mutating func queueLossNotice() { isLossNoticeDue = true }

    /// Writes the next datagram, and starts the response timeouts of its gaps. Gaps of the same scope that are still in
    /// their back-off join a NACK once they are `reorderWait` old.
    mutating func write(
        _ gaps: inout GroupGaps, role: GroupRequesterRole, reorderWait: Nanoseconds, queueDelay: Nanoseconds,
        highest: Int64? = nil, into bytes: inout MutableRawSpan, in session: inout GroupSession, now: Instant
    ) -> GroupDatagram? {
        var entries = EntryList()
        if isNackDue, let scope = Self.dueScope(in: gaps) {
            var roundCount: UInt8 = 0
            var retry: FeedbackPath.Retry?
            let timeout = now + session.responseTimeout(scope) + queueDelay
            for index in 0..<gaps.count where gaps[index].scope == scope {
                var gap = gaps[index]
                let age = now - gap.noticed
                guard gap.phase == .nackDue || gap.phase == .waiting && !gap.yields && age >= reorderWait,
                    entries.append(gap.sequence)
                else { continue }
                roundCount = max(roundCount, gap.rounds)
                if gap.nackCount > 0, retry == nil {
                    retry = .init(firstNackTime: gap.firstNackTime, deadline: session.deadline(of: gap))
                }
                gap.noteOwnNack(isImmediate: age <= reorderWait || role.isDesignated(scope), now: now)
                gap.due = min(timeout, session.deadline(of: gap))
                gaps[index] = gap
                gaps.wake(at: gap.due)
            }
            if scope == .group {
                let timing = session.pathTiming
                session.path.noteNack(retry: retry, highest: highest, timing: timing, now: now)
                session.reviewLocalRepair(now: now)
                return Self.writeToSource(entries, after: roundCount, into: &bytes, in: &session, now: now)
            }
        } else {
            isNackDue = false
        }
        let announces = isLossNoticeDue || session.repairer.isElected && !entries.isEmpty
        let notice = announces ? Self.takeUnannounced(from: &gaps) : EntryList()
        isLossNoticeDue = false
        if entries.isEmpty, notice.isEmpty { return nil }
        var writer = CompoundWriter(&bytes)
        session.begin(&writer)
        let timeout = session.responseTimeout(.segment)
        writer.write(
            SegmentMark(
                senderSSRC: session.ssrc, retryTimeout: UInt16(clamping: max(1, timeout.count / 10_000))))
        if !notice.isEmpty {
            // The notice lasts for a LAN round, the back-off, and the source's response.
            let backoff = role.isDesignated(.group) ? .zero : session.roundTrip * 2
            let lifetime = UInt16(clamping: (timeout + backoff + session.roundTrip * 5 / 4).count / 100_000)
            writer.write(
                LossNotice(senderSSRC: session.ssrc, mediaSSRC: session.mediaSSRC, lifetime: lifetime),
                entries: notice.span)
        }
        if !entries.isEmpty {
            session.counts.segmentRequests &+= 1
            writer.write(ControlPortMark(senderSSRC: session.ssrc))
            writer.writeRequest(senderSSRC: session.ssrc, mediaSSRC: session.mediaSSRC, entries: entries.span)
        }
        return (.segment, writer.byteCount)
    }

    private static func writeToSource(
        _ entries: borrowing EntryList, after roundCount: UInt8, into bytes: inout MutableRawSpan,
        in session: inout GroupSession, now: Instant
    ) -> GroupDatagram? {
        var destination = Destination.group
        var mark = ControlPortMark(senderSSRC: session.ssrc)
        mark.wantsConfirmation = session.feedback == .unicast || session.path.route(at: now) != .group
        mark.wantsHalves = session.form.wantsHalves(after: roundCount, now: now)
        let fallsBack = session.configuration.fallsBackToGroup && session.path.isInFallback(at: now)
        if session.feedback == .unicast, !fallsBack {
            guard let source = session.source else { return nil }
            destination = .peer(source)
        }
        var writer = CompoundWriter(&bytes)
        session.begin(&writer)
        session.counts.groupRequests &+= 1
        writer.write(mark)
        writer.writeRequest(senderSSRC: session.ssrc, mediaSSRC: session.mediaSSRC, entries: entries.span)
        return (destination, writer.byteCount)
    }

    private static func dueScope(in gaps: borrowing GroupGaps) -> RepairScope? {
        for index in 0..<gaps.count where gaps[index].phase == .nackDue { return gaps[index].scope }
        return nil
    }

    private static func takeUnannounced(from gaps: inout GroupGaps) -> EntryList {
        var entries = EntryList()
        for index in 0..<gaps.count where gaps[index].phase != .closed && !gaps[index].wasAnnounced {
            if !entries.append(gaps[index].sequence) { break }
            gaps[index].wasAnnounced = true
        }
        return entries
    }
}
