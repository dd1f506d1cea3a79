/// What is known about a packet beside its bytes. 56 bytes, kept in the packet's slot and shared by all its
/// handles.
public struct PacketInfo: Sendable {
    /// When the packet's last byte reached this host (kernel receive time where there is one), or was made
    /// here.
    public var arrival: Instant
    /// Where the packet stands on the stream's own continuous timeline (the schedule it was, or must be, sent
    /// by). Wraps and jumps of the wire's clocks are already taken out. Valid when `flags` has
    /// `hasMediaTime`.
    public var mediaTime: MediaTime
    /// The sending stages leave the packet in their input until then. Valid when `flags` has `hasDeparture`.
    public var departure: Instant
    /// RTP sequence number extended to 64 bits within its epoch. Valid when `flags` has `hasSequence`.
    public var extendedSequence: Int64
    /// RTP SSRC of the source, repair bit (lowest) cleared.
    public var ssrc: UInt32
    /// Counts the sources seen on one input: a new SSRC is a new epoch.
    public var epoch: UInt32
    /// The RTP timestamp as on the wire.
    public var rtpTimestamp: UInt32
    /// Marks; see ``PacketFlags``.
    public var flags: PacketFlags
    /// Bytes of transport header in front of the payload (the RTP header with its CSRCs and extension; else
    /// 0).
    public var headerByteCount: UInt16
    /// How long the downstream stages are to wait for what is missing, in milliseconds; 0: as they were configured.
    public var latencyMilliseconds: UInt16
    /// A `health` stage has found data missing or altered at this packet.
    @usableFromInline package var isDamaged: Bool
    /// The bits of ``isRemuxed``, ``awaitsBeginning`` and ``hasSettledEpoch``.
    @usableFromInline var marks: UInt8
    /// How often the source's sequence numbers had wrapped where `extendedSequence` began; `.min` while unknown.
    @usableFromInline package var sourceWraps: Int32

    /// Freshet has muxed its transport stream, so nobody relies on it bit for bit.
    package var isRemuxed: Bool {
        get { marks & 1 != 0 }
        set { marks = newValue ? marks | 1 : marks & ~1 }
    }

    /// The beginning of its stream is still being retransmitted, so a reorder buffer is not to start yet.
    package var awaitsBeginning: Bool {
        get { marks & 2 != 0 }
        set { marks = newValue ? marks | 2 : marks & ~2 }
    }

    /// Each restart of its source gets a new epoch, so a reorder buffer is not to infer one from old numbers.
    package var hasSettledEpoch: Bool {
        get { marks & 4 != 0 }
        set { marks = newValue ? marks | 4 : marks & ~4 }
    }

    /// The packet's 64-bit number as its source counts it, which is the same at every receiver and on every path. It is
    /// `nil` until a tree or a heartbeat has told it, and so for all packets of a sender other than Freshet.
    package var sourceSequence: Int64? {
        sourceWraps == .min ? nil : extendedSequence &+ Int64(sourceWraps) << 16
    }

    /// When it has arrived, if its source is live or `isReceived` from the network. A file is read far ahead, and counts as
    /// arriving `now`. So does a packet whose time from the kernel a step of the wall clock has spoilt.
    package func liveArrival(isReceived: Bool, now: Instant) -> Instant {
        let isLive = flags.delivery == .realTime || isReceived && now - arrival < .seconds(10)
        return isLive && arrival != .zero ? arrival : now
    }

    /// Info that says nothing.
    @inlinable public init() {
        arrival = .zero
        mediaTime = MediaTime(ticks: 0)
        departure = .zero
        extendedSequence = 0
        ssrc = 0
        epoch = 0
        rtpTimestamp = 0
        flags = []
        headerByteCount = 0
        latencyMilliseconds = 0
        isDamaged = false
        marks = 0
        sourceWraps = .min
    }
}

/// Marks on a packet.
public struct PacketFlags: OptionSet, Sendable {
    /// The marks as bits.
    public let rawValue: UInt16
    /// The marks whose bits are set in `rawValue`.
    @inlinable public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// `extendedSequence`, `ssrc`, `epoch` and `rtpTimestamp` are filled in.
    @inlinable public static var hasSequence: PacketFlags { PacketFlags(rawValue: 1 << 0) }
    /// `mediaTime` is filled in.
    @inlinable public static var hasMediaTime: PacketFlags { PacketFlags(rawValue: 1 << 1) }
    /// A decoder can start here (a random access point begins in this packet).
    @inlinable public static var isKeyframe: PacketFlags { PacketFlags(rawValue: 1 << 2) }
    /// The RTP marker bit.
    @inlinable public static var hasMarker: PacketFlags { PacketFlags(rawValue: 1 << 3) }
    /// The stream's clock or content jumps here, on purpose or by loss.
    @inlinable public static var isDiscontinuity: PacketFlags { PacketFlags(rawValue: 1 << 4) }
    /// The packet is a repair of one sent before.
    @inlinable public static var isRetransmission: PacketFlags { PacketFlags(rawValue: 1 << 5) }
    /// Not media but a description of the media that follows (`samples` streams only).
    @inlinable public static var isFormat: PacketFlags { PacketFlags(rawValue: 1 << 6) }
    /// The packet carries a PCR at or before its last byte.
    @inlinable public static var hasClockReference: PacketFlags { PacketFlags(rawValue: 1 << 7) }
    /// The packet was computed from FEC; `isRetransmission` is set too.
    @inlinable public static var isFromParity: PacketFlags { PacketFlags(rawValue: 1 << 8) }
    /// Another receiver sent the packet again, not its source; `isRetransmission` is set too.
    @inlinable public static var isFromNeighbour: PacketFlags { PacketFlags(rawValue: 1 << 9) }
    /// The packet came by another path than the first (SMPTE ST 2022-7).
    @inlinable public static var isFromSecondPath: PacketFlags { PacketFlags(rawValue: 1 << 10) }
    /// `departure` is filled in.
    @inlinable public static var hasDeparture: PacketFlags { PacketFlags(rawValue: 1 << 11) }

    /// Its receiver may change to another rendition of the stream.
    package static var hasRenditions: PacketFlags { PacketFlags(rawValue: 1 << 14) }
    /// Its epoch is another rendition of the epoch before, on the same timeline.
    package static var isSwitched: PacketFlags { PacketFlags(rawValue: 1 << 15) }

    /// How the packet's source delivers; bits 12 and 13.
    package var delivery: Delivery {
        get { Delivery(rawValue: rawValue >> 12 & 3) ?? .stored }
        set { self = PacketFlags(rawValue: rawValue & ~(3 << 12) | newValue.rawValue << 12) }
    }
}
