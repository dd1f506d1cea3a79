package import FreshetCore
package import FreshetWire

/// What a sender sends beside a stream: RTCP sender reports with a name and a heartbeat, and a BYE at the end (RFC 3550
/// §6.4.1, §6.5, §6.6; the heartbeat is in docs/internals/wire-protocol.md).
///
/// It knows no socket: it is shown the packets, and writes datagrams when they are due.
package struct SenderReports {
    /// Between two reports; receivers learn of a lost tail within it.
    package static let interval = Nanoseconds.milliseconds(500)
    /// Between the first reports of a sender that retransmits: nobody can send a NACK before one of them came.
    package static let openingInterval = Nanoseconds.milliseconds(20)
    /// How many of those: with one datagram in three lost, all are once in ten thousand starts.
    package static let openingCount = 8
    /// How many where a router may drop them, for as long as the source keeps its first packets.
    package static let routedOpeningCount = 60
    /// Between two BYEs.
    static let byeInterval = Nanoseconds.milliseconds(15)
    /// Between two BYEs while the sender stays to retransmit the end of the stream.
    static let lingeringInterval = Nanoseconds.milliseconds(100)
    /// How many BYEs, since each may be lost.
    static let byeCount = 3

    private let name: CanonicalName
    private let retransmits: Bool
    private let openingCount: Int
    private let regularInterval: Nanoseconds
    private var stream: StreamIdentity
    private var hasSource = false
    private var packetCount: UInt64 = 0
    private var octetCount: UInt64 = 0
    private var highestSequence: Int64 = 0
    private var lastTimestamp: UInt32 = 0
    /// The schedule instant that belongs to `lastTimestamp`.
    private var lastDeparture = Instant.zero
    private var firstDeparture = Instant.zero
    /// FEC has been sent since the last report.
    package var hasSentFEC = false
    /// When the next report is due.
    package private(set) var deadline: Instant?
    private var openingsLeft: Int
    /// Time to the next report while the media waits for an answer.
    private var greetingInterval: Nanoseconds?
    private var byesLeft = SenderReports.byeCount

    /// Reports of the sender called `name`; `ssrc` stands for a stream that has none of its own (raw transport stream).
    ///
    /// `retransmits`: what is lost may be requested.
    package init(
        name: CanonicalName, ssrc: UInt32, retransmits: Bool = false, passesRouters: Bool = false,
        interval: Nanoseconds = SenderReports.interval
    ) {
        regularInterval = interval
        self.retransmits = retransmits
        openingCount = !retransmits ? 0 : passesRouters ? Self.routedOpeningCount : Self.openingCount
        openingsLeft = openingCount
        self.name = name
        stream = StreamIdentity(ssrc: ssrc)
    }

    /// A packet departs at `now`. The first one makes a report due at once.
    @inline(__always)
    package mutating func note(_ packet: borrowing Packet, now: Instant) {
        let info = packet.info
        if isOfNextStream(info) { restart() }
        if info.flags.contains(.hasSequence) {
            stream = StreamIdentity(info)
            lastTimestamp = info.rtpTimestamp
            highestSequence =
                packetCount == 0 ? info.extendedSequence : max(highestSequence, info.extendedSequence)
        } else {
            highestSequence = Int64(packetCount)
        }
        if packetCount == 0 { firstDeparture = now }
        lastDeparture = now
        hasSource = true
        packetCount &+= 1
        octetCount &+= UInt64(packet.byteCount &- Int(info.headerByteCount))
        if deadline == nil { deadline = now }
    }

    /// True when the packet with `info` is of another stream than the last one.
    @inline(__always)
    func isOfNextStream(_ info: PacketInfo) -> Bool {
        info.flags.contains(.hasSequence) && hasSource && stream != StreamIdentity(info)
    }

    /// A stream will begin with the packet `first`, once its receivers have answered: a report is due every `interval`
    /// until then.
    package mutating func greet(_ first: PacketInfo, every interval: Nanoseconds, now: Instant) {
        if interval == greetingInterval { return }
        greetingInterval = interval
        hasSource = true
        stream = StreamIdentity(first)
        lastTimestamp = first.rtpTimestamp
        highestSequence = first.extendedSequence &- 1
        lastDeparture = now
        deadline = now
    }

    /// The first packet goes: its report is due with it.
    package mutating func begin() {
        greetingInterval = nil
        openingsLeft = openingCount
        deadline = nil
    }

    /// Another source's packets come, or the same one's from a new beginning: a new epoch, counted from zero.
    private mutating func restart() {
        packetCount = 0
        octetCount = 0
        openingsLeft = openingCount
        deadline = nil
    }

    private func interval(_ isEnding: Bool) -> Nanoseconds {
        if !isEnding {
            if let greetingInterval { return greetingInterval }
            return openingsLeft > 0 ? min(regularInterval, SenderReports.openingInterval) : regularInterval
        }
        return byesLeft > 0 ? SenderReports.byeInterval : SenderReports.lingeringInterval
    }

    /// Sends nothing; is due again at `deadline`.
    package mutating func silence(until deadline: Instant) { self.deadline = deadline }

    /// True when there is somebody to send BYE for.
    package var hasSaidAnything: Bool { hasSource }

    /// True if `datagram` is the report of another sender's stream, which goes on. A relay of this stream has its SSRC.
    package func isOfAnotherStream(_ datagram: RawSpan) -> Bool {
        guard datagram.byteCount > 1, datagram.uint8(at: 1) == RTCPPacket.Kind.senderReport,
            var packets = CompoundPacket(parsing: datagram), let ssrc = packets.next()?.ssrc,
            RTPHeader.originalSSRC(ssrc) != stream.ssrc
        else { return false }
        while let packet = packets.next() {
            if packet.byeCount > 0 { return false }
            if let other = packet.canonicalName(of: ssrc), name.matches(other) { return false }
        }
        return true
    }

    /// True while BYEs are still to be sent. A sender that sent nothing says none.
    package var hasByesLeft: Bool { hasSource && byesLeft > 0 }

    /// Writes the report that is due into `bytes` and sets the next deadline; gives its length. `wallTime` is
    /// the wall clock at `now`.
    package mutating func write(
        into bytes: inout MutableRawSpan, now: Instant, wallTime: NTPTime, isEnding: Bool,
        absence: InputAbsence? = nil
    ) -> Int {
        if isEnding { byesLeft = max(0, byesLeft - 1) }
        openingsLeft = max(0, openingsLeft - 1)
        deadline = now + interval(isEnding)
        let elapsed = (now - lastDeparture).count
        let ticks = greetingInterval != nil ? 0 : UInt32(truncatingIfNeeded: elapsed / 1_000 * 9 / 100)
        var flags: Heartbeat.Flags = isEnding ? .isEnding : []
        if retransmits { flags.formUnion([.retransmits, .confirmsNacks]) }
        if let absence { flags.insert(absence.flag) }
        if exchange(&hasSentFEC, with: false) { flags.insert(.hasFEC) }
        var heartbeat = Heartbeat(
            ssrc: stream.ssrc, flags: flags, highestSequence: highestSequence, packetCount: packetCount)
        if packetCount > 0 {
            heartbeat.ageCentiseconds = UInt16(clamping: (now - firstDeparture).count / 10_000_000 + 1)
        }
        var writer = CompoundWriter(&bytes)
        writer.write(
            SenderReport(
                ssrc: stream.ssrc, ntpTime: wallTime,
                rtpTimestamp: lastTimestamp &+ ticks, packetCount: UInt32(truncatingIfNeeded: packetCount),
                octetCount: UInt32(truncatingIfNeeded: octetCount)))
        writer.writeDescription(ssrc: stream.ssrc, name: name)
        writer.write(heartbeat)
        if isEnding { writer.writeBye(ssrc: stream.ssrc) }
        return writer.byteCount
    }
}
