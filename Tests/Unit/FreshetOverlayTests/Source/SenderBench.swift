import FreshetCore
import FreshetWire
import TestPackets

@testable import FreshetOverlay

/// A ``SenderNode`` in virtual time, with an output that records. The stream's SSRC is 2.
final class SenderBench: SenderOutput {
    /// A datagram beside the stream.
    struct Sent {
        let bytes: [UInt8]
        let socket: SenderSocket
        let address: PeerAddress
        let milliseconds: Int64
    }

    static let group = PeerAddress(v4: 0xEF4D_0101, port: 5004)
    static let repair = SenderConfiguration.Repair(history: .seconds(1), budgetPercent: 100)
    private static let start = Instant.zero + .seconds(5)

    /// An address in 192.0.2.0/24.
    static func host(_ number: UInt32, port: UInt16 = 5004) -> PeerAddress {
        PeerAddress(v4: 0xC000_0200 + number, port: port)
    }

    /// A generic NACK of one packet (RFC 4585 §6.2.1).
    static func nack(_ sequence: UInt8) -> [UInt8] {
        [0x81, 205, 0, 3, 0, 0, 0, 9, 0, 0, 0, 2, 0, sequence, 0, 0]
    }

    // The context comes last, because packets must be released before their pool.
    private var node: SenderNode
    var input = PacketBatch(capacity: 128)
    var context = StageContext(pool: PacketPool(slotCount: 512), random: PRNG(seed: 1), now: start)
    private var now = start
    /// How many more packets the output takes; at 0 its queue does not drain.
    var freeCount = Int.max
    /// Set after the last packet.
    var isEnding = false
    private(set) var media: [(sequence: Int64, milliseconds: Int64)] = []
    private(set) var sent: [Sent] = []
    private(set) var failureCheckCount = 0
    /// When the node finished.
    private(set) var doneMilliseconds: Int64?

    init(_ destinations: [SenderDestination], _ change: (inout SenderConfiguration) -> Void = { _ in }) {
        var configuration = SenderConfiguration(destinations: destinations, repair: SenderBench.repair)
        change(&configuration)
        var random = PRNG(seed: 1)
        node = SenderNode(configuration, random: &random)
    }

    private var milliseconds: Int64 { (now - SenderBench.start).count / 1_000_000 }
    var reports: [Sent] { sent.filter { Told($0.bytes) != nil } }
    var byes: [Sent] { sent.filter { Told($0.bytes)?.isBye == true } }
    /// Retransmissions, copies and FEC.
    var extras: [Sent] { sent.filter { $0.socket == .media } }
    func count(_ counter: Counter) -> Int { context.counters[counter] }

    func packet(_ sequence: Int) throws -> Packet {
        guard var packet = context.allocate() else { throw NotInTime() }
        packet.append(rtp(sequence).span.bytes)
        (packet.info.flags, packet.info.ssrc, packet.info.headerByteCount) = (.hasSequence, 2, 12)
        packet.info.extendedSequence = Int64(sequence)
        return packet
    }

    func give(_ sequences: Range<Int>, _ change: (inout PacketInfo) -> Void = { _ in }) throws {
        for sequence in sequences {
            let packet = try packet(sequence)
            change(&packet.info)
            input.append(packet)
        }
        try turn()
    }

    func receive(_ bytes: [UInt8], from sender: PeerAddress, channel: Int = 0) throws {
        node.receive(bytes.span.bytes, from: sender, channel: channel, by: self, context: &context)
        try turn()
    }

    /// Runs the node now, and at each of its deadlines within `milliseconds`. Throws if its timer spins.
    func run(milliseconds: Int64) throws {
        let end = now + .milliseconds(milliseconds)
        defer { (now, context.now) = (end, end) }
        for _ in 0..<1000 {
            try turn()
            guard doneMilliseconds == nil, let deadline = node.nextDeadline, deadline <= end else { return }
            now = max(now, deadline)
            context.now = now
        }
        throw NotInTime()
    }

    private func turn() throws {
        guard doneMilliseconds == nil else { return }
        try node.send(&input, by: self, context: &context)
        node.advance(by: self, context: &context)
        if isEnding, node.finish(by: self, context: &context) { doneMilliseconds = milliseconds }
    }

    func send(_ packets: borrowing PacketBatch, limit: Int, context: inout StageContext) -> Int {
        let count = min(limit, freeCount)
        for index in 0..<count { media.append((packets[index].info.extendedSequence, milliseconds)) }
        freeCount -= count
        return count
    }

    func send(_ bytes: RawSpan, from socket: SenderSocket, of destination: Int, to address: PeerAddress) {
        let copy = bytes.withUnsafeBytes { Array($0) }
        sent.append(Sent(bytes: copy, socket: socket, address: address, milliseconds: milliseconds))
    }

    func drain(context: inout StageContext) -> Bool { freeCount > 0 }
    func reportFailures(context: inout StageContext) { failureCheckCount += 1 }
    func wallTime(at now: Instant) -> NTPTime { NTPTime(unixNanoseconds: now.nanoseconds) }
    func describe(_ address: PeerAddress, of destination: Int?) -> String { address.description }
}
