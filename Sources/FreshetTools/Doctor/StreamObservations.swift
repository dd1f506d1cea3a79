internal import FreshetCore
internal import FreshetNet

/// What a ``StreamProbe`` saw of a group or a local port.
struct StreamObservations {
    /// A network interface of this host.
    struct Interface {
        var name: String
        var isUp = true
        var mtu = 1500
        /// 0 off, 1 strict, 2 loose.
        var reversePathFilter = 0
    }

    /// Packets of one host to one port of the address, on one interface.
    struct Flow {
        var interface: String
        var source: SocketAddress
        var port: UInt16
        var packetCount = 0
        /// A socket got them; otherwise only the capture saw them.
        var isDelivered = false
        /// Their TTL on arrival, if they were captured.
        var ttl: Int?
        /// The length of a first fragment, if they were fragmented.
        var fragmentByteCount: Int?
    }

    /// This host's route to a sender.
    struct ReturnRoute {
        var interface: String
        var gateway: SocketAddress?
    }

    var url: StreamURL
    var interfaces: [Interface] = []
    /// The interface that a receiver joins on; `nil` without a route, and for unicast.
    var chosen: String?
    /// Why a receiver cannot listen there.
    var listenFailure: SystemCallError?
    /// Another process is in the group on that interface, so joining has sent no report.
    var isHeldElsewhere = false
    /// How long the probe listened.
    var duration = Nanoseconds.zero
    /// What a receiver gets.
    var senders: [SenderTally] = []
    /// The transport stream of the first of them; `nil` if it sends something else, or encrypts it.
    var health: StreamHealth?
    /// How long before the end its last packet came.
    var finalSilence = Nanoseconds.zero
    /// The receive buffer that it is given, and the datagrams that overflowed it.
    var bufferByteCount = 4 << 20
    var overflowCount = 0
    /// What came for the address on any interface.
    var flows: [Flow] = []
    /// Packets were captured before the filters.
    var hasCapture = false
    /// Who sent membership queries, by interface.
    var queriers: [String: SocketAddress] = [:]
    /// By host; a host without a route is missing.
    var routes: [SocketAddress: ReturnRoute] = [:]
    /// What the kernel dropped of all this host's traffic while the probe last listened.
    var drops = DropCounts()
    /// The same before that, while the probe was not in the group. It is measured only without a capture.
    var backgroundDrops = DropCounts()
    /// Whether retransmission works; `nil` if the URL has no RTCP port, or if that could not be opened.
    var repair: RepairCheck?
    /// Why the RTCP port could not be opened.
    var controlFailure: SystemCallError?
}

/// What one sender's datagrams add up to.
struct SenderTally {
    let address: SocketAddress
    /// `nil` if they are not RTP.
    let ssrc: UInt32?
    /// Its first packet was signed with the URL's `signer=`.
    var isAuthentic = false
    private(set) var packetCount = 0
    private(set) var byteCount = 0
    private(set) var largestByteCount = 0
    private(set) var first = Instant.zero
    private(set) var last = Instant.zero
    private(set) var bursts = BurstTally()
    /// The highest sequence number, and how far that is from the first.
    private var highest: UInt16 = 0
    private var span = 0

    init(_ address: SocketAddress, ssrc: UInt32?) {
        self.address = address
        self.ssrc = ssrc
    }

    /// A datagram came.
    mutating func note(byteCount: Int, sequence: UInt16, timestamp: UInt32 = 0, at arrival: Instant) {
        if packetCount == 0 { (first, highest) = (arrival, sequence) }
        let step = Int(Int16(truncatingIfNeeded: sequence &- highest))
        if step > 0 { (span, highest) = (span + step, sequence) }
        bursts.note(
            byteCount: byteCount, at: arrival, order: step > 0 || packetCount == 0 ? (span, timestamp) : nil)
        packetCount += 1
        self.byteCount += byteCount
        largestByteCount = max(largestByteCount, byteCount)
        last = arrival
    }

    /// Gaps in its sequence numbers.
    var lostCount: Int { max(0, span + 1 - packetCount) }

    /// True when nearly all of those gaps lie in bursts.
    var losesInBursts: Bool {
        guard last - first >= .seconds(1), lostCount >= 3 else { return false }
        let packetRate = (span + 1) * 1000 / Int((last - first).count / 1_000_000)
        return bursts.lostCount(above: packetRate) * 10 >= lostCount * 9
    }

    /// Its bit rate; 0 if it sent too briefly to tell.
    var bitsPerSecond: Int {
        last - first < .milliseconds(100) ? 0 : byteCount * 8_000 / Int((last - first).count / 1_000_000)
    }

    /// True for the retransmissions of `other`'s stream, which have its SSRC with the lowest bit set. Another sender with
    /// as many packets has an odd SSRC of its own, which a relay makes even.
    func repairs(_ other: SenderTally) -> Bool {
        ssrc != other.ssrc && ssrc == other.ssrc.map { $0 | 1 }
            && (address == other.address || packetCount * 2 < other.packetCount)
    }

    /// True if it sends the same RTP stream as `other`.
    func repeats(_ other: SenderTally) -> Bool {
        ssrc != nil && ssrc.map { $0 | 1 } == other.ssrc.map { $0 | 1 }
    }

    /// True if it sends each packet later than `other`, which has the same stream.
    func follows(_ other: SenderTally) -> Bool {
        let lead = Int16(truncatingIfNeeded: other.highest &- highest)
        return lead == 0 ? last > other.last : lead > 0
    }
}
