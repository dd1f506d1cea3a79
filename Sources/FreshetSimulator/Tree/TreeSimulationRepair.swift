import FreshetCore
import FreshetOverlay
import FreshetWire

/// What the I/O layer does for a member's repair. Members have one where their hops lose packets.
extension TreeSimulation {
    /// The repair that ships, with tables as small as the scenario's few packets allow.
    func makeRepair(isSource: Bool, random: inout PRNG) -> HopRepair {
        var configuration = HopRepair.Configuration()
        configuration.latency = scenario.latency
        configuration.packetLimit = 2 * scenario.packetRate
        configuration.childLimit = 32 * scenario.stripeCount
        var repair = HopRepair(configuration, isSource: isSource, random: &random)
        repair.split(into: scenario.stripeCount)
        return repair
    }

    /// Makes the packet `number` that all histories share: a header, and nothing after it.
    mutating func cachePacket(_ number: Int64) {
        guard var packet = pool.allocate() else { preconditionFailure("the network is full") }
        let sequence = TreeSimulation.firstSequence + number
        packet.append(byteCount: RTPHeader.fixedByteCount) { bytes in
            RTPHeader.write(
                sequenceNumber: UInt16(truncatingIfNeeded: sequence), timestamp: 0,
                ssrc: TreeSimulation.streamSSRC, into: &bytes)
        }
        packet.info.extendedSequence = sequence
        packet.info.ssrc = TreeSimulation.streamSSRC
        packets.put(packet, at: Int(number) & (packets.capacity - 1))
    }

    /// Packet `number` is new to `index`.
    @inline(__always)
    mutating func keep(_ number: Int64, stripe: Int, at index: Int32, _ passage: Passage) {
        guard let repair = hosts[Int(index)].repair.value else { return }
        let now = now
        _ = packets.withElement(Int(number) & (packets.capacity - 1)) { packet in
            packet.info.flags = passage == .repair ? [.hasSequence, .isRetransmission] : .hasSequence
            repair.pointee.note(packet, stripe: stripe, now: now)
        }
    }

    /// RTCP of repair has come to `index` from `peer`.
    mutating func readRepair(_ control: RawSpan, at index: Int32, from peer: Int32) {
        let link = hosts[Int(index)].link(to: peer)
        guard link >= 0, let repair = hosts[Int(index)].repair.value else { return }
        repair.pointee.read(control, from: link, node: hosts[Int(index)].node, arrival: now, now: now)
        settleRepair(index)
    }

    /// Sends what the repair of `index` has due, and notes its next deadline.
    @inline(__always)
    mutating func settleRepair(_ index: Int32) {
        guard let repair = hosts[Int(index)].repair.value else { return }
        var deadline = repair.pointee.nextDeadline
        if let due = deadline, due <= now {
            drain(repair, of: index)
            deadline = repair.pointee.nextDeadline
        }
        hosts[Int(index)].repairDue = deadline ?? .distantFuture
        setAlarm(index)
    }

    private mutating func drain(_ repair: UnsafeMutablePointer<HopRepair>, of index: Int32) {
        repair.pointee.advance(to: now)
        while let answer = repair.pointee.nextRepair(pool: pool, now: now) {
            let peer = hosts[Int(index)].peer(on: Int(answer.peer.number))
            let packet = answer.takePacket()
            let number = packet.info.extendedSequence - TreeSimulation.firstSequence
            launch(number, from: index, to: peer, .repair, now)
        }
        while true {
            var bytes = MutableRawSpan(_unsafeBytes: datagram)
            guard let sent = repair.pointee.nextTransmit(into: &bytes, node: hosts[Int(index)].node, now: now)
            else { return }
            sendWritten(
                sent.byteCount, from: index, to: hosts[Int(index)].peer(on: sent.link), .repairControl)
        }
    }
}
