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
        into bytes: inout MutableRawSpan, in session: inout GroupSession, now: Instant
    ) -> GroupDatagram? {
        var entries = EntryList()
        if isNackDue, let scope = Self.dueScope(in: gaps) {
            let timeout = now + session.responseTimeout(scope) + queueDelay
            for index in 0..<gaps.count where gaps[index].scope == scope {
                var gap = gaps[index]
                let age = now - gap.noticed
                guard gap.phase == .nackDue || gap.phase == .waiting && !gap.yields && age >= reorderWait,
                    entries.append(gap.sequence)
                else { continue }
                gap.noteOwnNack(isImmediate: age <= reorderWait || role.isDesignated(scope), now: now)
                gap.due = min(timeout, session.deadline(of: gap))
                gaps[index] = gap
                gaps.wake(at: gap.due)
            }
            if scope == .group { return Self.writeToGroup(entries, into: &bytes, in: &session) }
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

    private static func writeToGroup(
        _ entries: borrowing EntryList, into bytes: inout MutableRawSpan, in session: inout GroupSession
    ) -> GroupDatagram? {
        var destination = Destination.group
        if session.feedback == .unicast {
            guard let source = session.source else { return nil }
            destination = .peer(source)
        }
        var writer = CompoundWriter(&bytes)
        session.begin(&writer)
        session.counts.groupRequests &+= 1
        writer.write(ControlPortMark(senderSSRC: session.ssrc))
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
