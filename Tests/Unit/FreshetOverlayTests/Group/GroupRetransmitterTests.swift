import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

@Suite struct GroupRetransmitterTests {
    private let pool = PacketPool(slotCount: 8, slotByteCount: 256)
    private let origin = NackOrigin(peer: Peer(3), isLocal: true, ssrc: 6)

    /// A retransmitter that has packet 5, of 100 bytes.
    private func make(_ configuration: GroupConfiguration) -> GroupRetransmitter {
        var retransmitter = GroupRetransmitter(configuration)
        guard var packet = pool.allocate() else { return retransmitter }
        packet.append(byteCount: 100) { RTPHeader.write(sequenceNumber: 5, timestamp: 0, ssrc: 2, into: &$0) }
        packet.info.flags = .hasSequence
        packet.info.extendedSequence = 5
        retransmitter.store(packet, now: .zero)
        return retransmitter
    }

    @Test("The source retransmits a packet once per 1.125 RTTs, within its budget")
    func source() {
        var session = GroupSession.sample { ($0.role, $0.repairBurst) = (.source, 200) }
        var retransmitter = make(session.configuration)
        let times = [0, 89, 90, 180].filter { (time: Int64) in
            let now = Instant.zero + .milliseconds(time)
            _ = retransmitter.noteNackAsSource(
                5, from: origin, roundTrip: .milliseconds(80), in: &session, now: now)
            retransmitter.advance(to: now)
            return retransmitter.next(pool: pool, counts: &session.counts, now: now) != nil
        }
        #expect(times == [0, 90])
        #expect(session.counts.overLimit == 1)
    }

    @Test("A member responds only to a retry, and not if another does first", arguments: [false, true])
    func member(isCancelled: Bool) {
        var session = GroupSession.sample()
        session.electNeighbour()
        var retransmitter = make(session.configuration)
        retransmitter.noteNackAsMember(5, from: origin, in: &session, now: .zero)
        #expect(retransmitter.deadline == nil)
        let now = Instant.zero + .milliseconds(30)
        retransmitter.noteNackAsMember(5, from: origin, in: &session, now: now)
        if isCancelled { retransmitter.noteRetransmission(5, port: .media, in: &session, now: now) }
        retransmitter.advance(to: now + .milliseconds(30))
        #expect(retransmitter.hasWork != isCancelled)
    }

    @Test("The source keeps the beginning longer once it is requested", arguments: [false, true])
    func beginning(isRequested: Bool) {
        var session = GroupSession.sample { ($0.role, $0.historyDuration) = (.source, .seconds(1)) }
        var retransmitter = make(session.configuration)
        func request(at milliseconds: Int64) -> Bool {
            let now = Instant.zero + .milliseconds(milliseconds)
            defer {
                retransmitter.advance(to: now)
                _ = retransmitter.next(pool: pool, counts: &session.counts, now: now)
            }
            return retransmitter.noteNackAsSource(
                5, from: origin, roundTrip: .milliseconds(80), in: &session, now: now)
        }
        if isRequested { #expect(request(at: 800)) }
        guard let packet = pool.allocate() else { return }
        packet.info.flags = .hasSequence
        packet.info.extendedSequence = 8
        retransmitter.store(packet, now: .zero + .seconds(2))
        #expect(request(at: 2_000) == isRequested)
    }
}
