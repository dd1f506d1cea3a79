internal import FreshetNet
internal import FreshetOverlay

/// What a ``TreeProbe`` saw of a relay tree.
struct TreeObservations {
    /// How far the control connection came.
    enum Control: Equatable {
        case unknownHost
        case noRoute
        /// TCP or TLS failed, for this reason; `nil` if nothing answered.
        case unreachable(String?)
        /// The certificate or the token was not accepted.
        case refused(String)
        /// The coordinator answered, with this error.
        case noStream(String)
        case open
    }

    /// A UDP port that was sent requests.
    struct Port {
        var address: SocketAddress
        var hasAnswered = false
        /// Why this host refused to send there.
        var sendFailure: Errno?
        /// A reflector saw this host there.
        var sighting: SocketAddress?
    }

    var url: ControlURL
    var control = Control.unknownHost
    /// The interface towards the coordinator, and the MTU of that route.
    var interface = ""
    var mtu = 1500
    var viewerCount = 0
    var hasEnded = false
    /// The source finds damage in what it sends.
    var isSourceDamaged = false
    /// The addresses of the source that a viewer here would try; empty without a source.
    var source: [Port] = []
    /// The source is behind a NAT, and answers only hosts that the coordinator has announced.
    var isSourceMapped = false
    var reflectors: [Port] = []
    /// The length of the source's longest packet; `nil` if the coordinator does not say.
    var packetByteCount: Int?
    /// The tree has an FEC stripe, whose packets are longer.
    var hasFEC = false
    /// The longest request that a reflector has answered. The answer is as long, unless the reflector is too old.
    var passingByteCount = 0

    /// The length of a media packet, or else of the usual one.
    var mediaByteCount: Int { packetByteCount ?? 1328 }
    /// The length of the longest datagram on the tree's links, rounded up to 32 bits.
    var fullByteCount: Int { (mediaByteCount + (hasFEC ? PacketSizeAdvice.fecByteCount : 0) + 3) / 4 * 4 }
}
