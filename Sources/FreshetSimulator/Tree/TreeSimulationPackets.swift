import FreshetCore
import FreshetOverlay
import FreshetWire

/// The path of packets and datagrams from one member to another.
extension TreeSimulation {
    /// How a packet came.
    enum Passage { case original, repair, stray }

    /// The source makes the next packet.
    mutating func emit() {
        let number = emitted
        emitted += 1
        queue.insert(.emit, at: Instant(nanoseconds: clock.sent(emitted)), target: 0)
        guard isAlive[0] else { return }
        if hosts[0].repair.value != nil { cachePacket(number) }
        take(number, at: 0, link: nil, .original)
    }

    @inline(__always)
    mutating func packetArrives(_ number: Int64, at index: Int32, from peer: Int32, _ passage: Passage) {
        guard isAlive[Int(index)], !hosts[Int(index)].isDeaf else { return }
        digest.mix(UInt64(bitPattern: now.nanoseconds) ^ UInt64(UInt32(bitPattern: index)) << 40)
        if passage == .stray { return strayArrives(number, at: index, from: peer) }
        let link = hosts[Int(index)].link(to: peer)
        if link < 0 { return }
        take(number, at: index, link: link, passage)
        if scenario.scheme == .prm { sendNack(index, from: peer, before: number) }
    }

    mutating func take(_ number: Int64, at index: Int32, link: Int?, _ passage: Passage) {
        let sequence = TreeSimulation.firstSequence + number
        let noted = hosts[Int(index)].node.note(sequence, from: link, now: now)
        if noted.isNew {
            deliver(number, at: index)
            _ = hosts[Int(index)].held.insert(number)
            if scenario.stripeCount > 1 { noteStripe(noted.stripe, index) }
            forward(number, noted.stripe, from: index)
            keep(number, stripe: noted.stripe, at: index, passage)
        } else if now >= .zero + scenario.measureFrom {
            totals.duplicateCount += 1
        }
        if hosts[Int(index)].node.hasOutput || hosts[Int(index)].nodeDue == .distantFuture { settle(index) }
        settleRepair(index)
    }

    /// A packet that is new to `index` goes to its player.
    private mutating func deliver(_ number: Int64, at index: Int32) {
        if index == 0 { return }
        let time = now.nanoseconds
        let sent = clock.sent(number)
        let last = views[Int(index)].lastAt
        views[Int(index)].judge(
            time, clock, latency: scenario.latency.count, measured: measuredNumber)
        if last < 0 {
            noteFirst(index)
        } else if time - last > 150_000_000, number > 0 {
            noteOutage(time - last)
        }
        views[Int(index)].arrive(number, sent: sent, now: time)
        guard now >= .zero + scenario.measureFrom else { return }
        totals.deliveredCount += 1
        if time - sent <= scenario.latency.count { totals.promptCount += 1 }
        if number & 15 == 0 { totals.oneWayDelay.add(time - sent) }
    }

    private mutating func noteFirst(_ index: Int32) {
        let waited = now.nanoseconds - views[Int(index)].connectedAt
        totals.firstPacket.add(waited)
        let trip = 2 * map.delay(index, 0)
        totals.firstPacketTrips.add(waited * 1000 / max(1, trip))
    }

    /// Who is cut off within this interval of the injected failure is cut off by it, the first parent that it took then
    /// being gone too; later ones are between two parents since they were moved.
    private static let aftermath = Nanoseconds.seconds(1)

    private mutating func noteOutage(_ duration: Int64) {
        totals.outage.add(duration)
        if let failedAt, now - Nanoseconds(duration) - failedAt < TreeSimulation.aftermath {
            totals.healedAfter = max(totals.healedAfter, now - failedAt)
        }
    }

    mutating func forward(_ number: Int64, _ stripe: Int, from index: Int32) {
        let links = hosts[Int(index)].node.forwardLinks(of: stripe)
        // A real packet's time on the uplink, after those to the children before this one.
        let step = serialization(index)
        var wait: Int64 = 0
        for link in links {
            wait += step
            let link = Int(link)
            var departure = now + Nanoseconds(wait)
            if departure < hosts[Int(index)].allLinksFree {
                departure = max(departure, hosts[Int(index)].linkFree[link])
            }
            launch(number, from: index, to: hosts[Int(index)].peers[link], .packet, departure)
        }
        if scenario.scheme == .prm { forwardAtRandom(number, from: index) }
    }

    /// Nanoseconds that 1316 bytes take on the uplink of `index`: it carries its children and one more.
    @inline(__always)
    private func serialization(_ index: Int32) -> Int64 {
        let rate = Int64(scenario.rate) * (Int64(map.spots[Int(index)].children) + 1)
        return 1316 * 8 * 1_000_000_000 / rate
    }

    /// A packet leaves `index` at `departure`; it may be lost.
    @inline(__always)
    mutating func launch(
        _ number: Int64, from index: Int32, to peer: Int32, _ kind: TreeEventKind, _ departure: Instant
    ) {
        if now.nanoseconds >= scenario.measureFrom.count {
            totals.sentCount += 1
            if kind == .repair { totals.repairCount += 1 }
            if index == 0 { totals.sourceCount += 1 }
        }
        if index == 0 { sourceSecond += 1 }
        guard peer >= 0, map.reach(index, peer) else { return }
        let random = networkRandom.next()
        if UInt32(truncatingIfNeeded: random) < map.spots[Int(peer)].loss { return }
        let jitter = Int64(random >> 32 & 0x3_FFFF)
        let arrival = departure + Nanoseconds(map.delay(index, peer) + jitter)
        queue.insert(kind, at: arrival, target: peer, cargo: Int32(truncatingIfNeeded: number), extra: index)
    }

    /// A new child is sent what there is from a number on, or from the last keyframe: one a second.
    mutating func serve(_ index: Int32, _ link: Int, _ stripes: StripeSet, _ from: Int64?) {
        let highest = hosts[Int(index)].held.highest
        guard highest >= 0 else { return }
        let keyframe = highest / Int64(scenario.packetRate) * Int64(scenario.packetRate)
        var number = from.map { $0 - TreeSimulation.firstSequence } ?? keyframe
        number = max(number, highest - Int64(2 * scenario.packetRate), 0)
        let rate = Int64(scenario.rate) * (Int64(map.spots[Int(index)].children) + 1)
        let step = Nanoseconds(Int64(scenario.packetByteCount) * 8 * 1_000_000_000 / rate)
        var departure = max(now, hosts[Int(index)].linkFree[link])
        while number <= highest {
            if stripes.has(Int(number) % scenario.stripeCount), hosts[Int(index)].held.contains(number) {
                launch(number, from: index, to: hosts[Int(index)].peers[link], .packet, departure)
                departure = departure + step
            }
            number += 1
        }
        hosts[Int(index)].linkFree[link] = departure
        hosts[Int(index)].allLinksFree = max(hosts[Int(index)].allLinksFree, departure)
    }

    // MARK: Datagrams

    /// Sends the first `byteCount` bytes of ``datagram``.
    mutating func sendWritten(_ byteCount: Int, from index: Int32, to peer: Int32, _ kind: TreeEventKind) {
        guard var packet = pool.allocate() else { preconditionFailure("the network is full") }
        packet.append(RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: datagram[..<byteCount])))
        sendDatagram(packet, from: index, to: peer, kind)
    }

    mutating func sendDatagram(
        _ packet: consuming Packet, from index: Int32, to peer: Int32, _ kind: TreeEventKind
    ) {
        if now.nanoseconds >= scenario.measureFrom.count {
            totals.linkByteCount += Int64(packet.byteCount + 28)
            if kind == .repairControl { totals.repairControlByteCount += Int64(packet.byteCount + 28) }
        }
        guard peer >= 0, map.reach(index, peer) else { return }
        let random = networkRandom.next()
        if UInt32(truncatingIfNeeded: random) < map.spots[Int(peer)].loss { return }
        if scenario.seededBug == .cycle, isPath(packet.bytes) { return }
        let jitter = Int64(random >> 32 & 0x3_FFFF)
        let arrival = now + Nanoseconds(map.delay(index, peer) + jitter)
        let cargo = Cargo(
            packet: packet, sender: index, receiver: peer, channel: .control, isLocal: false,
            wireByteCount: lives[Int(index)])
        queue.insert(kind, at: arrival, target: peer, cargo: inFlight.put(cargo), extra: index)
    }

    private func isPath(_ bytes: RawSpan) -> Bool {
        bytes.byteCount > 2 && bytes.uint8(at: 1) == 204
            && Int(bytes.uint8(at: 0) & 31) == LinkMessage.Subtype.path
    }

    mutating func datagramArrives(_ cargo: consuming Cargo, isRepair: Bool) {
        let index = cargo.receiver
        guard isAlive[Int(index)], !hosts[Int(index)].isDeaf else { return }
        digest.mix(UInt64(bitPattern: now.nanoseconds) ^ UInt64(UInt32(bitPattern: index)) << 41)
        let sender = cargo.sender
        let life = cargo.wireByteCount
        let packet = cargo.packet
        if isRepair { return readRepair(packet.bytes, at: index, from: sender) }
        _ = hosts[Int(index)].node.read(packet.bytes, from: address(sender, life: life), now: now)
        settle(index)
    }
}
