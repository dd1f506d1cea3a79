internal import FreshetCore

/// Prepares the packets of a receiver that changes renditions for the `splice` stage: marks them, and before a step up
/// ends the old rendition with the packet in which a keyframe begins. The new one's parent starts at that keyframe.
struct RenditionOutput {
    /// The stream has had renditions.
    var isActive = false
    /// The ``PacketInfo/epoch`` of the run that continues another rendition.
    private var continuation: UInt32?
    /// Set while a keyframe is looked for.
    private var search: StreamStart?
    /// The last packet that is given out, and when it came.
    private(set) var cut: (sequence: Int64, time: Instant)?

    /// Ends the rendition at its next keyframe.
    mutating func cutAtKeyframe() { search = StreamStart() }

    /// The rendition goes on after all.
    mutating func cancelCut() { (search, cut) = (nil, nil) }

    /// A new node begins. Its run `epoch` continues the last one's, if there is one.
    mutating func begin(continuing epoch: UInt32?) { (continuation, search, cut) = (epoch, nil, nil) }

    /// Marks the packets from `start` on, and removes those after the cut.
    @inline(never)
    mutating func take(_ packets: inout PacketBatch, from start: Int, now: Instant) {
        for index in start..<packets.count {
            take(packets[index], now: now)
        }
        guard let cut else { return }
        for index in 0..<packets.count {
            guard let packet = packets.popFirst() else { return }
            if index < start || packet.info.extendedSequence <= cut.sequence { packets.append(packet) }
        }
    }

    private mutating func take(_ packet: borrowing Packet, now: Instant) {
        let info = packet.info
        packet.info.flags.insert(info.epoch == continuation ? [.hasRenditions, .isSwitched] : .hasRenditions)
        guard cut == nil, !info.flags.contains(.isRetransmission) else { return }
        search?.note(packet.bytes, from: Int(info.headerByteCount), sequence: info.extendedSequence)
        if let sequence = search?.firstKeyframe { cut = (sequence, now) }
    }
}
