internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// Who speaks at the control ports.
extension StreamReceiver {
    /// True for RTCP that begins with a report by the source, a receiver's where it has sent nothing yet: whoever sent
    /// that is asked for what is missing. Other programs of the source's host may speak too.
    func isReport(_ datagram: RawSpan) -> Bool {
        guard var packets = CompoundPacket(parsing: datagram) else { return false }
        let speaker = packets.next()?.ssrc
        return speaker.map { RTPHeader.originalSSRC($0) == ssrc } ?? false
    }

    /// Takes the packet out of a group's retransmission if it fills a gap. False if `datagram` is no retransmission.
    func takeRetransmission(
        _ datagram: RawSpan, from sender: SocketAddress, arrival: Instant, _ path: ReceivingPath,
        context: inout StageContext
    ) -> Bool {
        guard let bytes = GroupRetransmission.packet(in: datagram) else { return false }
        guard let member = path.member, member.isActive, let header = RTPHeader(parsing: bytes),
            header.payloadByteCount > 0, header.sourceSSRC == ssrc
        else { return true }
        guard member.noteNeighboursRepair(header.sequenceNumber, port: .control, now: context.now) else {
            context.counters.add(.duplicates)
            return true
        }
        // Without room the gap stays open, and is requested again.
        guard !retransmissions.isFull, var packet = context.allocate() else { return true }
        packet.append(bytes)
        packet.modify { RTPHeader.markRetransmission(false, in: &$0) }
        var flags: PacketFlags = [.hasSequence, .isRetransmission]
        if header.marker { flags.insert(.hasMarker) }
        if sender != path.selector.sender { flags.insert(.isFromNeighbour) }
        packet.info.flags = flags
        packet.info.arrival = arrival
        packet.info.extendedSequence = sequence.extend(header.sequenceNumber)
        packet.info.ssrc = ssrc
        packet.info.epoch = epoch
        packet.info.rtpTimestamp = header.timestamp
        packet.info.headerByteCount = UInt16(truncatingIfNeeded: header.headerByteCount)
        if options.hasAutomaticLatency { packet.info.latencyMilliseconds = latencyMilliseconds }
        isInOrder = false
        parity?.note(packet)
        member.note(packet, port: .control, now: context.now)
        retransmissions.append(packet)
        return true
    }

    /// Passes on the retransmissions that wait; false if there was no room for all.
    func giveRetransmissions(into output: inout PacketBatch, context: inout StageContext) -> Bool {
        while !output.isFull, let packet = retransmissions.popFirst() {
            let (arrival, byteCount) = (
                packet.info.arrival, packet.byteCount - Int(packet.info.headerByteCount)
            )
            give(packet, arrival, payloadByteCount: byteCount, into: &output, context: &context)
        }
        return retransmissions.isEmpty
    }

    /// What packets say of how long to wait, in milliseconds.
    var latencyMilliseconds: UInt16 {
        UInt16(clamping: ((repair?.latency ?? options.latency).count + 999_999) / 1_000_000)
    }
}
