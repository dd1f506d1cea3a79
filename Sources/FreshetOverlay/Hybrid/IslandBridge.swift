internal import FreshetCore
internal import FreshetWire

/// A volunteer's sending side: while it is elected, it multicasts each new packet to the island's group.
///
/// Packets are not reordered first, since members of the island would wait for the gap twice. A new bridge starts after the
/// last packet that it heard from the one before, so plain players miss nothing. One that was interrupted goes on where it
/// stopped, unless another has sent meanwhile.
final class IslandBridge {
    /// A bridge continues an interrupted group only within this time. Later it starts with the live stream.
    private static let resumeTimeout = Nanoseconds.milliseconds(2_500)
    /// Two seconds in RTP ticks. A packet that comes later is not sent, since another bridge may have sent it unheard.
    private static let ageLimit: Int32 = 180_000
    /// The most packets that the history keeps.
    private static let historyLimit = 4_096

    private(set) var isSending = false
    /// Nothing is sent from then on, since a standby may have taken over.
    private var leaseDeadline = Instant.zero
    private let island: PeerAddress
    private let output: any NodeOutput
    private var replay = HistoryReplay()
    /// Packets with lower numbers are not sent: they are too old, or another bridge has sent them.
    private var firstWanted = Int64.min
    /// The lowest packet that was held back since this member last started.
    private var firstWithheld = Int64.max
    private var sent = ReceivedWindow(packetCount: 2 * IslandBridge.historyLimit)
    /// Until then this member may go on where it stopped; `nil` once another may have sent.
    private var resumeDeadline: Instant?
    /// The newest packet that another bridge has sent.
    private var lastHeard: (sequence: Int64, at: Instant)?
    /// The member stopped listening after this packet, so the group may have gone on.
    private var outdatedSequence: Int64?
    private var newest: (sequence: Int64, timestamp: UInt32) = (.min, 0)
    private var buffer = DatagramBuffer()
    private var sentCount = 0
    private var countedCount = 0

    /// A bridge to `island`, whose socket is open.
    init(island: PeerAddress, output: any NodeOutput) {
        self.island = island
        self.output = output
    }

    /// When the next packets of the history are due.
    var nextDeadline: Instant? { replay.deadline }

    /// True if this member stopped a short time ago, and no other has sent since.
    func canResume(now: Instant) -> Bool { !isSending && resumeDeadline.map { now < $0 } ?? false }

    /// Sends until `deadline`, when the lease ends. `live` is the next packet of the live stream.
    func send(until deadline: Instant, live: Int64, now: Instant) {
        if !isSending { start(live: live, now: now) }
        leaseDeadline = deadline
        resumeDeadline = deadline + IslandBridge.resumeTimeout
    }

    /// Sends from where the group stopped. If that is unknown or long ago, sends from packet `live` on.
    private func start(live: Int64, now: Instant) {
        let resumes = canResume(now: now)
        if !resumes {
            let last = lastHeard.flatMap { now - $0.at < IslandBridge.resumeTimeout ? $0.sequence : nil }
            firstWanted = last.map { $0 &+ 1 } ?? live
        }
        // Before a run's first packet, the history holds the run before.
        if live != .min {
            replay.begin(0, StripeSet(0), from: resumes ? min(firstWithheld, live) : firstWanted, now: now)
        }
        (isSending, firstWithheld, lastHeard) = (true, .max, nil)
    }

    func stop() {
        isSending = false
        if let job = replay.jobs.first { firstWithheld = min(firstWithheld, job.next) }
        replay.forget(0)
    }

    /// Another bridge's newest packet came at `arrival`.
    func noteHeard(_ sequence: Int64, at arrival: Instant) {
        if sequence != outdatedSequence { lastHeard = (sequence, arrival) }
    }

    /// The member will not hear whether another bridge sends.
    func stopListening(at live: Int64) {
        outdatedSequence = lastHeard.take()?.sequence ?? outdatedSequence
        skip(to: live)
    }

    /// Another bridge has sent, or may have. The packets before `live` are not this one's to send.
    func skip(to live: Int64) {
        resumeDeadline = nil
        firstWanted = max(firstWanted, live)
    }

    /// A new packet has come.
    func forward(_ packet: borrowing Packet, now: Instant) {
        let sequence = packet.info.extendedSequence
        replay.noteHighest(sequence, now: now)
        if sequence > newest.sequence { newest = (sequence, packet.info.rtpTimestamp) }
        if Int32(bitPattern: newest.timestamp &- packet.info.rtpTimestamp) > IslandBridge.ageLimit { return }
        // After a freeze in the middle of a turn, `now` is old, and only the arrival shows the time.
        guard isSending, max(now, packet.info.arrival) < leaseDeadline else {
            if sequence >= firstWanted { firstWithheld = min(firstWithheld, sequence) }
            return
        }
        if replay.isEmpty || sequence < replay.jobs[0].next { _ = send(packet) }
    }

    /// Sends what is due from `history`, and counts. With `flushes`, sends all that is left at once.
    func advance(history: borrowing RepairSender, flushes: Bool, context: inout StageContext) {
        for _ in 0..<(flushes ? IslandBridge.historyLimit : 1) {
            guard let due = replay.deadline else { break }
            _ = replay.run(history, stripeCount: 1, now: flushes ? due : context.now) { packet, _ in
                send(packet)
            }
        }
        context.counters.add(.bridgedOut, sentCount - countedCount)
        countedCount = sentCount
    }

    /// Sends `packet` unless the group has had it. False when the socket buffer is full.
    private func send(_ packet: borrowing Packet) -> Bool {
        let sequence = packet.info.extendedSequence
        if sequence < firstWanted || sent.contains(sequence) { return true }
        guard output.send(packet.bytes, from: .multicast(.bridge), to: island) else { return false }
        _ = sent.insert(sequence)
        sentCount += 1
        return true
    }

    /// Sends `notice` to the island's RTCP port. With the stream's `last` number, a BYE follows for plain players.
    func announce(_ notice: BridgeNotice, last: Int64? = nil) {
        let packetCount = UInt64(sentCount)
        let byteCount = buffer.write { bytes in
            var writer = CompoundWriter(&bytes)
            writer.writeReceiverReport(ssrc: notice.ssrc)
            notice.write(into: &writer)
            if let last {
                writer.write(
                    Heartbeat(
                        ssrc: notice.ssrc, flags: .isEnding, highestSequence: last, packetCount: packetCount))
                writer.writeBye(ssrc: notice.ssrc)
            }
            return writer.byteCount
        }
        buffer.read(byteCount) { output.send($0, from: .multicast(.bridge), to: island.controlAddress) }
    }
}

extension PeerAddress {
    /// Where RTCP goes: the next port.
    var controlAddress: PeerAddress { PeerAddress(high: high, low: low, port: port &+ 1) }
}
