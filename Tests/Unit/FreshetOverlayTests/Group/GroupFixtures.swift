import FreshetCore
import FreshetWire

@testable import FreshetOverlay

extension GroupSession {
    /// Member 10 of stream 2, with a latency of 1 s and a group RTT of 100 ms.
    static func sample(isRepairer: Bool = false, _ change: (inout GroupConfiguration) -> Void = { _ in })
        -> Self
    {
        var configuration = GroupConfiguration(ssrc: 10, mediaSSRC: 2, latency: .seconds(1))
        change(&configuration)
        var session = GroupSession(configuration, random: PRNG(seed: 1))
        if isRepairer { session.repairer.appoint(now: .zero) }
        return session
    }

    /// Makes another member the local repairer.
    mutating func electNeighbour() {
        let notice = RepairerNotice(senderSSRC: 4, mediaSSRC: 2, rank: 0)
        repairer.read(notice, from: Peer(4), now: .zero, random: &random)
    }
}

extension GroupGap {
    /// A gap that was detected at time zero, in its back-off.
    static func sample(_ scope: RepairScope, sequence: Int64 = 5) -> Self {
        GroupGap(sequence: sequence, noticed: .zero, due: .zero + .milliseconds(1), scope: scope)
    }
}

extension GroupAdvice {
    static func sample(_ flags: Flags = [], roundTrip: UInt32 = 0, requester: UInt32 = 0) -> Self {
        GroupAdvice(
            ssrc: 2, flags: flags, groupRoundTrip: roundTrip, groupSize: 0, reportInterval: 1000, stamp: 77,
            designatedRequester: requester)
    }
}

/// The messages in the datagram that a part writes.
struct GroupMessages {
    let destination: Destination
    var nack: NACKEntry?
    var lossNotice: NACKEntry?
    var digest: AckDigest?
    var report: GroupReport?
    var advice: GroupAdvice?

    init?(_ write: (inout MutableRawSpan) -> GroupDatagram?) {
        var storage = [UInt8](repeating: 0, count: GroupRepair.datagramByteCount)
        var span = storage.mutableSpan
        var bytes = span.mutableBytes
        guard let sent = write(&bytes) else { return nil }
        destination = sent.destination
        let datagram = Array(storage[..<sent.byteCount])
        guard var packets = CompoundPacket(parsing: datagram.span.bytes, allowsReducedSize: true) else {
            return
        }
        while let packet = packets.next() {
            if RetransmissionRequest(packet) != nil { nack = packet.nackEntry(at: 0) }
            if LossNotice(packet) != nil { lossNotice = packet.noticeEntry(at: 0) }
            digest = AckDigest(packet) ?? digest
            report = GroupReport(packet) ?? report
            advice = GroupAdvice(packet) ?? advice
        }
    }
}
