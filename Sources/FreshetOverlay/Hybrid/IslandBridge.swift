internal import FreshetCore
internal import FreshetWire

/// A volunteer's sending side: while it is elected, it multicasts each new packet to the island's group.
///
/// Packets are not reordered first, since members of the island would wait for the gap twice. A new bridge starts behind
/// the last packet that it heard from the one before, so plain players miss nothing.
final class IslandBridge {
    private(set) var isSending = false
    private let island: PeerAddress
    private let output: any NodeOutput
    private var replay = HistoryReplay()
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

    /// Sends from packet `first` on; without one, from the next that comes.
    func start(from first: Int64?, now: Instant) {
        isSending = true
        if let first { replay.begin(0, StripeSet(0), from: first, now: now) }
    }

    func stop() {
        isSending = false
        replay.forget(0)
    }

    /// A new packet has come.
    func forward(_ packet: borrowing Packet, now: Instant) {
        let sequence = packet.info.extendedSequence
        replay.noteHighest(sequence, now: now)
        var isDue = isSending && replay.isEmpty
        replay.missing(sequence, 0) { _ in isDue = true }
        if isDue, output.send(packet.bytes, from: .multicast(.bridge), to: island) { sentCount += 1 }
    }

    /// Sends what is due from `history`, and counts.
    func advance(history: borrowing RepairSender, context: inout StageContext) {
        var count = 0
        _ = replay.run(history, stripeCount: 1, now: context.now) { [output, island] packet, _ in
            guard output.send(packet.bytes, from: .multicast(.bridge), to: island) else { return false }
            count += 1
            return true
        }
        sentCount += count
        context.counters.add(.bridgedOut, sentCount - countedCount)
        countedCount = sentCount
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
                writer.writeGoodbye(ssrc: notice.ssrc)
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
