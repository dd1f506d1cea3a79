internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// Follows whether retransmission works for one RTP stream: whether its sender's RTCP arrives and offers that, and
/// which kind of NACK the sender answers.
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

    /// A NACK to send.
    struct Request: Equatable {
        let sequence: UInt16
        /// It goes to the group too, and not to the sender alone.
        var isMulticast = false
        var wantsHalves = false
    }

    /// What a sender report says.
    private struct Report { let offersRepair: Bool }

    private static let requestInterval = Nanoseconds.milliseconds(100)
    /// A group's members all get the retransmissions, so it sends no more NACKs than this.
    private static let requestLimit = 20
    /// It tries each kind of NACK so often, before it tries the next.
    private static let tryCount = 4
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
    /// The NACK that was answered.
    private(set) var answered: Request?
    /// The length of the packet that came in answer.
    private(set) var answerByteCount = 0
    /// The last report of a Freshet sender whose media has not come, and who sent it.
    private(set) var lonelyStatus: (status: SourceStatus, sender: SocketAddress)?
    /// The sender has announced FEC.
    private(set) var hasFEC = false
    /// RIST has retransmissions without an offer.
    private let isRIST: Bool
    private let isGroup: Bool
    private var host: SocketAddress?
    private var hasReport = false
    private var capturedCount = 0
    private var hasCapturedOffer = false
    /// The newest packet, unless that has been requested.
    private var newest: UInt16?
    private var requested: [Request] = []
    /// How many NACKs had been sent when the sender first confirmed one.
    private var confirmation: (count: Int, wasMulticast: Bool)?
    private var requestDeadline = Instant.zero

    /// A check of a stream that `isGroup` if its sender may hear NACKs in the group.
    init(isRIST: Bool, isGroup: Bool = false) {
        self.isRIST = isRIST
        self.isGroup = isGroup
    }

    var outcome: Outcome {
        if answered != nil { return .works }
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
        if senderControl != nil { return answered == nil && requested.count < Self.requestLimit }
        return !hasReport && outcome == .unknown
    }

    /// An RTP packet came from `sender`.
    mutating func noteMedia(ssrc packetSSRC: UInt32, sequence: UInt16, from sender: SocketAddress) {
        // The first packet may have been a retransmission, whose SSRC has the lowest bit set.
        if ssrc == nil || lonelyStatus != nil || ssrc == packetSSRC | 1 && isSender(sender) {
            if ssrc != packetSSRC { senderControl = nil }
            ssrc = packetSSRC
            host = sender
            lonelyStatus = nil
        }
        guard let ssrc, isSender(sender) else { return }
        if packetSSRC == ssrc { newest = sequence }
        if packetSSRC == ssrc | 1 { noteAnswer(sequence, isHalf: false, byteCount: 0) }
    }

    /// A datagram of `sender` has reached the socket of the RTCP port.
    mutating func noteControl(_ bytes: RawSpan, from sender: SocketAddress) {
        if let packet = GroupRetransmission.packet(in: bytes) {
            guard isSender(sender), let header = RTPHeader(parsing: packet), header.sourceSSRC == ssrc else {
                return
            }
            return noteAnswer(header.sequenceNumber, isHalf: false, byteCount: packet.byteCount)
        }
        if let half = RetransmissionHalf(in: bytes) {
            if isSender(sender) {
                noteAnswer(half.sequenceNumber, isHalf: true, byteCount: half.packetByteCount)
            }
            return
        }
        if let status = SourceStatus(bytes) { note(status, from: sender) }
        guard let report = report(in: bytes, from: sender) else { return }
        hasReport = true
        if report.offersRepair { senderControl = sender }
    }

    /// The sender has confirmed a NACK of this check.
    mutating func noteConfirmation() {
        if let last = requested.last {
            confirmation = confirmation ?? (requested.count - 1, last.isMulticast)
        }
    }

    /// Without media, the heartbeats name the packets to request.
    private mutating func note(_ status: SourceStatus, from sender: SocketAddress) {
        let heartbeat = status.heartbeat
        if ssrc == heartbeat.ssrc, heartbeat.flags.contains(.hasFEC) { hasFEC = true }
        guard heartbeat.packetCount > 0, ssrc == nil || lonelyStatus != nil && ssrc == heartbeat.ssrc else {
            return
        }
        ssrc = heartbeat.ssrc
        host = sender
        lonelyStatus = (status, sender)
        newest = UInt16(truncatingIfNeeded: heartbeat.highestSequence)
    }

    private mutating func noteAnswer(_ sequence: UInt16, isHalf: Bool, byteCount: Int) {
        guard answered == nil, var request = requested.first(where: { $0.sequence == sequence }) else {
            return
        }
        request.wantsHalves = isHalf
        answered = request
        answerByteCount = byteCount
    }

    /// A datagram of `sender` for the RTCP port was captured before the firewall.
    mutating func noteCaptured(_ bytes: RawSpan, from sender: SocketAddress) {
        guard let report = report(in: bytes, from: sender) else { return }
        capturedCount += 1
        if report.offersRepair { hasCapturedOffer = true }
    }

    /// When the next NACK is due, if no media will come to prompt it.
    var deadline: Instant? {
        lonelyStatus != nil && senderControl != nil && isPending && newest != nil ? requestDeadline : nil
    }

    /// The NACK to send now, if one is due. Its packet is new, so the sender still has it.
    ///
    /// In a group it adds multicast when unicast stays unanswered, and asks for halves when a NACK is confirmed and no
    /// retransmission comes.
    mutating func nextRequest(at now: Instant) -> Request? {
        guard senderControl != nil, isPending, now >= requestDeadline, let sequence = newest.take() else {
            return nil
        }
        if lonelyStatus != nil { newest = sequence &- 1 }
        requestDeadline = now + Self.requestInterval
        var request = Request(sequence: sequence)
        request.isMulticast = isGroup && (confirmation?.wasMulticast ?? (requested.count >= Self.tryCount))
        request.wantsHalves = confirmation.map { requested.count - $0.count >= Self.tryCount } ?? false
        requested.append(request)
        return request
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
