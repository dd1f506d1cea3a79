internal import FreshetCore
internal import FreshetWire

/// Repair by NACKs to the source's RTCP port. The rules are those of ``RepairReceiver``.
struct UnicastPath: ~Copyable {
    /// For so long no FEC is requested after it has failed to come.
    private static let fecPause = Nanoseconds.seconds(30)

    private var node: RepairReceiver
    /// When FEC was first requested in place of copies, while none has ever come. It is longer than the media, so a small
    /// MTU may drop it.
    private var fecRequestedAt: Instant?
    private var hasFECArrived = false
    private var consent: RepairConsent
    private var buffer = DatagramBuffer()
    /// When ``transmit(to:by:context:)`` is due.
    private(set) var deadline: Instant?

    init(_ configuration: StreamNode.Configuration, random: inout PRNG) {
        consent = RepairConsent(configuration.paths.contains(where: \.isRIST) ? .on : configuration.repair)
        let ssrc = UInt32(truncatingIfNeeded: random.next()) & ~1
        let name = CanonicalName(String(random.next(), radix: 36))
        var nackConfiguration = RepairReceiver.Configuration(
            latency: configuration.latency, ssrc: ssrc, name: name)
        nackConfiguration.acceptsFEC = configuration.decodesFEC
        nackConfiguration.fitsLatency = configuration.hasAutomaticLatency
        node = RepairReceiver(nackConfiguration, random: random.split(by: 1))
    }

    /// How long a missing packet is waited for.
    var latency: Nanoseconds { node.latency }

    /// The source retransmits, as far as is known.
    var isActive: Bool { consent.isGiven }

    /// True when nothing is missing of what is known to have been sent.
    var isWhole: Bool { isActive && node.openGapCount == 0 }

    /// Limits NACKs.
    mutating func setThrottle(_ setting: RepairThrottle.Setting) { node.throttle.setting = setting }

    /// A new epoch begins.
    mutating func restart() {
        consent.reset()
        node.reset()
        deadline = nil
    }

    /// A media packet came, or FEC recovered it.
    @inline(__always)
    mutating func note(_ info: PacketInfo, byteCount: Int) {
        if info.flags.contains(.isFromParity) {
            return node.noteFilled(info.extendedSequence, arrival: info.arrival)
        }
        guard consent.follows() else { return }
        node.note(
            sequence: info.extendedSequence, isRetransmission: info.flags.contains(.isRetransmission),
            mediaSSRC: info.ssrc, byteCount: byteCount, arrival: info.arrival)
        if isActive { deadline = node.nextDeadline }
    }

    /// The source has answered a NACK with FEC.
    mutating func noteRequestedFEC() {
        hasFECArrived = true
        node.avoidsFEC = false
    }

    /// Requests copies alone once FEC has stayed away for a latency.
    private mutating func judgeFEC(now: Instant) {
        if hasFECArrived { return }
        if exchange(&node.hasRequestedFEC, with: false) { fecRequestedAt = fecRequestedAt ?? now }
        let waited = now - (fecRequestedAt ?? now)
        if waited >= UnicastPath.fecPause { fecRequestedAt = nil }
        node.avoidsFEC = waited >= node.latency && waited < UnicastPath.fecPause
    }

    /// RTCP of the source came at `arrival`.
    mutating func read(_ bytes: RawSpan, ssrc: UInt32, arrival: Instant, now: Instant) {
        if consent.read(bytes, ssrc: ssrc) { node.reset() }
        guard isActive else { return }
        node.read(bytes, arrival: arrival, now: now)
        deadline = node.nextDeadline
    }

    /// Answers the report of a RIST source that has sent no media yet. `limit` prevents amplification.
    mutating func greet(_ sender: PeerAddress, path: Int, atMost limit: Int, by output: any NodeOutput) {
        let count = buffer.write { node.writeGreeting(into: &$0) }
        if count <= limit { buffer.read(count) { output.send($0, from: .control(path), to: sender) } }
    }

    /// Sends what is due. NACKs wait while the source's RTCP address is unknown.
    mutating func transmit(
        to source: (path: Int, address: PeerAddress)?, by output: any NodeOutput, context: inout StageContext
    ) {
        let now = context.now
        judgeFEC(now: now)
        node.advance(to: now)
        deadline = nil
        guard let source else { return }
        while let count = buffer.write({ node.nextTransmit(into: &$0, now: now) }) {
            buffer.read(count) {
                output.send($0, from: .control(source.path), to: source.address)
                context.counters.add(.requestsOut, ifRequest: $0)
            }
        }
        deadline = node.nextDeadline
        context.counters[.latencyNanoseconds] = Int(node.latency.count)
        context.counters[.roundTripNanoseconds] = Int(node.roundTrip.smoothed?.count ?? 0)
    }
}
