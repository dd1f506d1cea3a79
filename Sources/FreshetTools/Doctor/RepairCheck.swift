internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// Follows whether retransmission works for one RTP stream: whether its sender's RTCP arrives and offers that, and
/// whether the sender answers a NACK.
struct RepairCheck {
    /// What the observations show.
    enum Outcome: Equatable {
        /// A NACK was answered.
        case works
        /// The sender's RTCP was captured, and never reached the socket.
        case reportsDropped
        /// The sender offers retransmissions, and has answered none of so many NACKs.
        case requestsUnanswered(Int)
        /// The sender's RTCP does not offer retransmissions.
        case notOffered
        /// None of the sender's RTCP was seen.
        case noReports
        /// Too little was seen.
        case unknown
    }

    /// What a sender report says.
    private struct Report { let offersRepair: Bool }

    private static let requestInterval = Nanoseconds.milliseconds(100)
    /// A group's members all get the retransmissions, so it sends no more NACKs than this.
    private static let requestLimit = 20
    /// Fewer NACKs, or their answers, may all have been lost.
    private static let leastRequestCount = 10
    /// One report may have come before the socket was open, and one after it was last read.
    private static let leastDroppedCount = 3

    /// The stream that it follows: the first one.
    private(set) var ssrc: UInt32?
    /// Where the sender's RTCP comes from, once that has offered retransmissions.
    private(set) var senderControl: SocketAddress?
    /// Why this host could not send the last NACK.
    var sendFailure: Errno?
    /// RIST has retransmissions without an offer.
    private let isRIST: Bool
    private var host: SocketAddress?
    private var hasReport = false
    private var capturedCount = 0
    private var hasCapturedOffer = false
    /// The newest packet, unless that has been requested.
    private var newest: UInt16?
    private var requested: [UInt16] = []
    private var requestDeadline = Instant.zero
    private var isAnswered = false

    init(isRIST: Bool) { self.isRIST = isRIST }

    var outcome: Outcome {
        if isAnswered { return .works }
        if senderControl != nil {
            return requested.count >= Self.leastRequestCount ? .requestsUnanswered(requested.count) : .unknown
        }
        if hasReport { return isRIST ? .unknown : .notOffered }
        if capturedCount == 0 { return .noReports }
        guard hasCapturedOffer || isRIST else { return .notOffered }
        return capturedCount >= Self.leastDroppedCount ? .reportsDropped : .unknown
    }

    /// True when a little more time could change the outcome.
    var isPending: Bool {
        if senderControl != nil { return !isAnswered && requested.count < Self.requestLimit }
        return !hasReport && outcome == .unknown
    }

    /// An RTP packet came from `sender`.
    mutating func noteMedia(ssrc packetSSRC: UInt32, sequence: UInt16, from sender: SocketAddress) {
        // The first packet may have been a retransmission, whose SSRC has the lowest bit set.
        if ssrc == nil || ssrc == packetSSRC | 1 && isSender(sender) {
            ssrc = packetSSRC
            host = sender
        }
        guard let ssrc, isSender(sender) else { return }
        if packetSSRC == ssrc {
            newest = sequence
        } else if packetSSRC == ssrc | 1, requested.contains(sequence) {
            isAnswered = true
        }
    }

    /// A datagram of `sender` has reached the socket of the RTCP port.
    mutating func noteControl(_ bytes: RawSpan, from sender: SocketAddress) {
        if let packet = GroupRetransmission.packet(in: bytes) {
            guard ssrc != nil, let header = RTPHeader(parsing: packet) else { return }
            return noteMedia(ssrc: header.ssrc, sequence: header.sequenceNumber, from: sender)
        }
        guard let report = report(in: bytes, from: sender) else { return }
        hasReport = true
        if report.offersRepair { senderControl = sender }
    }

    /// A datagram of `sender` for the RTCP port was captured before the firewall.
    mutating func noteCaptured(_ bytes: RawSpan, from sender: SocketAddress) {
        guard let report = report(in: bytes, from: sender) else { return }
        capturedCount += 1
        if report.offersRepair { hasCapturedOffer = true }
    }

    /// The packet to request now, if a NACK is due. It has just arrived, so the sender still has it.
    mutating func nextRequest(at now: Instant) -> UInt16? {
        guard senderControl != nil, isPending, now >= requestDeadline, let sequence = newest.take() else {
            return nil
        }
        requestDeadline = now + Self.requestInterval
        requested.append(sequence)
        return sequence
    }

    private func isSender(_ address: SocketAddress) -> Bool { host?.isSameHost(as: address) == true }

    /// `nil` unless `bytes` are a report of the stream's sender.
    private func report(in bytes: RawSpan, from sender: SocketAddress) -> Report? {
        guard isSender(sender), var packets = CompoundPacket(parsing: bytes) else { return nil }
        var isReport = false
        var offersRepair = false
        while let packet = packets.next() {
            if let report = SenderReport(packet), report.ssrc == ssrc { isReport = true }
            if Heartbeat(packet)?.flags.contains(.retransmits) == true { offersRepair = true }
        }
        return isReport ? Report(offersRepair: offersRepair) : nil
    }
}
