public import FreshetCore

/// What somebody who wants to join says of itself (the patent's figure 4, step 402).
public struct JoinMessage: Equatable, Sendable {
    /// What a member is to the tree.
    public enum Role: String, Sendable {
        /// It makes the stream.
        case source
        /// It watches or records, and forwards when told.
        case viewer
        /// It is there to forward.
        case relay
        /// It is there to take the children of a primary that failed.
        case standby
    }

    /// How others reach the member.
    public enum Reach: String, Sendable {
        /// Its address is its own.
        case open
        /// Behind a NAT that keeps one outside address: hole punching works.
        case mapped
        /// Behind a NAT with an outside address per destination, or unknown: a leaf.
        case closed
    }

    /// The stream's name.
    public var stream = ""
    /// What authenticates the member; empty where the stream is open.
    public var token = ""
    /// What lets it be the source; empty for others.
    public var sourceToken = ""
    /// What it is.
    public var role = Role.viewer
    /// How it is reached.
    public var reach = Reach.open
    /// Its UDP addresses, the preferred first. The coordinator adds the one that it sees.
    public var addresses: [PeerAddress] = []
    /// The address by which it reaches the coordinator; loopback if that is on its own host.
    public var via: PeerAddress?
    /// False when it forwards to nobody.
    public var forwards = true
    /// Its uplink as it claims, kilobits a second; 0 when it does not know.
    public var uplinkKilobits: UInt32 = 0
    /// The most children (whole streams) it takes; 0 leaves it to the coordinator.
    public var childLimit: UInt32 = 0
    /// Routers on its way to the coordinator, the nearest to it first, where it could find them.
    public var routers: [String] = []
    /// Where it is in the network, when it knows.
    public var coordinate: NetworkCoordinate?
    /// The number it had, when it comes back or the coordinator does.
    public var resuming = MemberID.none
    /// That it is the one who had this number: ``proof(of:under:)``.
    public var proof: UInt64 = 0
    /// Its parents as they are, when it comes back: the coordinator's records are rebuilt from these.
    public var stripeReports: [StripeReport] = []
    /// The stream's SSRC: told by the source, and by who comes back to it.
    public var epoch: UInt32 = 0
    /// The stream's rate, kilobits a second: told by the source.
    public var streamKilobits: UInt32 = 0
    /// The groups that carry the stream too: told by the source.
    package var multicast = MulticastOffer()
    /// Where and when the stream began: told by the source.
    package var origin: StreamOrigin?
    /// Set on a connection that takes no slot in the tree, and carries ``DirectoryMessage``s.
    package var idle: IdleRole?
    /// It comes from the tree of another rendition.
    package var isSwitching = false
    /// The name of its site; empty if its address decides.
    package var site = ""
    /// The coordinator's service has set `site`, and not the member. This is not on the wire.
    package var isSiteAssigned = false
    /// What the member understands.
    package var features: Features = []

    /// A viewer of nothing yet.
    public init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        stream = try fields.string("stream", byteCountLimit: 128)
        token = try fields.string("token", byteCountLimit: 1024, default: "")
        sourceToken = try fields.string("sourceToken", byteCountLimit: 1024, default: "")
        guard let role = Role(rawValue: try fields.string("role", default: "viewer")) else {
            throw JSONError("'role' of 'join' is not source, viewer, relay or standby")
        }
        self.role = role
        guard let reach = Reach(rawValue: try fields.string("reach", default: "open")) else {
            throw JSONError("'reach' of 'join' is not open, mapped or closed")
        }
        self.reach = reach
        for text in try fields.strings("addresses", countLimit: 8) {
            addresses.append(try fields.address(text))
        }
        via = try fields.addressIfThere("via")
        forwards = try fields.boolean("forwards", default: true)
        uplinkKilobits = try fields.integer("uplink", in: 0...100_000_000, default: 0)
        childLimit = try fields.integer("children", in: 0...100_000, default: 0)
        routers = try fields.strings("routers", countLimit: 16)
        coordinate = try fields.coordinate("coordinate")
        resuming = try fields.member("resuming", default: MemberID.none)
        if fields.has("proof") { proof = try fields.word("proof") }
        for stripeReport in try fields.objects("places", countLimit: StripeSet.countLimit) {
            stripeReports.append(try StripeReport(stripeReport))
        }
        epoch = try fields.integer("epoch", in: 0...UInt32.max, default: 0)
        streamKilobits = try fields.integer("rate", in: 0...100_000_000, default: 0)
        multicast = try MulticastOffer(fields)
        origin = try StreamOrigin(fields)
        if fields.has("idle") { idle = IdleRole(rawValue: try fields.string("idle")) ?? .cache }
        isSwitching = try fields.boolean("switching", default: false)
        site = try fields.string("site", byteCountLimit: 1024, default: "")
        features = try Features(fields)
    }

    /// What only `member` and the coordinator can say: a tag over its number under the key of the admission tokens for it.
    public static func proof(of member: MemberID, under key: SipKey) -> UInt64 {
        var hash = SipHash(key: key)
        hash.combine(UInt64(member.number) << 32 | 0x6261_636B)
        return hash.tag()
    }

    func write(into writer: inout JSONWriter) {
        writer.member("stream", stream)
        if !token.isEmpty { writer.member("token", token) }
        if !sourceToken.isEmpty { writer.member("sourceToken", sourceToken) }
        writer.member("role", role.rawValue)
        writer.member("reach", reach.rawValue)
        writer.member("addresses", addresses.map(\.description))
        if let via { writer.member("via", via.description) }
        writer.member("forwards", forwards)
        if uplinkKilobits > 0 { writer.member("uplink", uplinkKilobits) }
        if childLimit > 0 { writer.member("children", childLimit) }
        if !routers.isEmpty { writer.member("routers", routers) }
        if let coordinate { writer.member("coordinate", coordinate) }
        if resuming != .none {
            writer.member("resuming", resuming.number)
            writer.member("proof", word: proof)
        }
        if !stripeReports.isEmpty {
            writer.array("places") { writer in
                for stripeReport in stripeReports { writer.object { stripeReport.write(into: &$0) } }
            }
        }
        if epoch != 0 { writer.member("epoch", epoch) }
        if streamKilobits != 0 { writer.member("rate", streamKilobits) }
        multicast.write(into: &writer)
        origin?.write(into: &writer)
        if let idle { writer.member("idle", idle.rawValue) }
        if isSwitching { writer.member("switching", true) }
        if !site.isEmpty { writer.member("site", site) }
        features.write(into: &writer)
    }
}

/// What a new member must know.
public struct WelcomeMessage: Equatable, Sendable {
    /// Its number.
    public var member = MemberID.none
    /// The stream's SSRC; 0 while there is no source.
    public var epoch: UInt32 = 0
    /// How many stripes the stream is split into, FEC not counted.
    public var stripeCount = 1
    /// An FEC stripe is after them.
    public var hasFECStripe = false
    /// Children (of one stripe each) that the member may take in all.
    public var slotLimit: UInt32 = 0
    /// How often it is to report, milliseconds.
    public var reportMilliseconds: UInt32 = 2_000
    /// The key period by which it judges admission tokens.
    public var keyPeriod: UInt32 = 0
    /// How far the stream has come, as far as the coordinator knows; 0 when it does not.
    public var highestSequence: Int64 = 0
    /// The key of the admission tokens for it, 32 hexadecimal digits: two numbers of 64 bits.
    public var admissionKey = SipKey(low: 0, high: 0)
    /// UDP ports of the coordinator's host that say where a datagram comes from; none: nobody there does.
    public var reflectorPorts: [UInt16] = []
    /// What they are asked with.
    public var reflectorNonce: UInt64 = 0
    /// The groups that carry the stream too.
    package var multicast = MulticastOffer()
    /// Where and when the stream began, if its source has said so.
    package var origin: StreamOrigin?
    /// The stream's renditions.
    package var renditions: [RenditionOffer] = []
    /// What the coordinator understands.
    package var features: Features = []
    /// Of several coordinators: the revision at which this one was given the stream. A later one has a higher revision.
    package var revision: Int64 = 0
    /// The other coordinators, as `HOST:PORT`.
    package var coordinators: [String] = []

    /// Entries of ``coordinators`` at most.
    package static let coordinatorLimit = 16

    /// A welcome that says nothing yet.
    public init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        member = try fields.member("member")
        epoch = try fields.integer("epoch", in: 0...UInt32.max)
        stripeCount = try fields.integer("stripes", in: 1...StripeSet.countLimit - 1)
        hasFECStripe = try fields.boolean("parity", default: false)
        slotLimit = try fields.integer("slots", in: 0...1_000_000)
        reportMilliseconds = try fields.integer("reportEvery", in: 100...600_000)
        keyPeriod = try fields.integer("era", in: 0...UInt32.max)
        highestSequence = try fields.integer("highest", in: Int64.min...Int64.max, default: 0)
        let digits = try fields.string("key", byteCountLimit: 32)
        guard digits.utf8.count == 32, let high = UInt64(digits.prefix(16), radix: 16),
            let low = UInt64(digits.suffix(16), radix: 16)
        else { throw JSONError("'key' of 'welcome' is not 32 hexadecimal digits") }
        admissionKey = SipKey(low: low, high: high)
        reflectorPorts = try fields.integers("mirrors", of: UInt16.self, countLimit: 4)
        if !reflectorPorts.isEmpty { reflectorNonce = try fields.word("nonce") }
        revision = try fields.integer("revision", in: 0...Int64.max, default: 0)
        coordinators = try fields.strings(
            "coordinators", countLimit: WelcomeMessage.coordinatorLimit, byteCountLimit: 261)
        renditions = try RenditionOffer.list(fields)
        multicast = try MulticastOffer(fields)
        origin = try StreamOrigin(fields)
        features = try Features(fields)
    }

    func write(into writer: inout JSONWriter) {
        writer.member("member", member.number)
        writer.member("epoch", epoch)
        writer.member("stripes", stripeCount)
        writer.member("parity", hasFECStripe)
        writer.member("slots", slotLimit)
        writer.member("reportEvery", reportMilliseconds)
        writer.member("era", keyPeriod)
        if highestSequence != 0 { writer.member("highest", highestSequence) }
        writer.member("key", JSONWriter.digits(admissionKey.high) + JSONWriter.digits(admissionKey.low))
        if !reflectorPorts.isEmpty {
            writer.member("mirrors", reflectorPorts)
            writer.member("nonce", word: reflectorNonce)
        }
        if revision != 0 { writer.member("revision", revision) }
        if !coordinators.isEmpty { writer.member("coordinators", coordinators) }
        RenditionOffer.write(renditions, into: &writer)
        multicast.write(into: &writer)
        origin?.write(into: &writer)
        features.write(into: &writer)
    }
}

/// A small data echo: the requester measures the time it takes (figure 4, step 406).
public struct ProbeMessage: Equatable, Sendable {
    /// The requester's number for it.
    public var serial: UInt32 = 0
    /// What is sent back as it is; its length makes the echo a measure of the rate too.
    public var fill = ""

    /// Bytes of `fill` at most.
    public static let fillByteCountLimit = 16_384

    /// The probe `serial` with `fill`.
    public init(serial: UInt32 = 0, fill: String = "") {
        self.serial = serial
        self.fill = fill
    }

    init(_ fields: JSONFields) throws(JSONError) {
        serial = try fields.integer("serial", in: 0...UInt32.max)
        fill = try fields.string("fill", byteCountLimit: ProbeMessage.fillByteCountLimit, default: "")
    }

    func write(into writer: inout JSONWriter) {
        writer.member("serial", serial)
        if !fill.isEmpty { writer.member("fill", fill) }
    }
}

/// A member goes, or is told to.
public struct LeaveMessage: Equatable, Sendable {
    /// Why, in words for people.
    public var reason = ""
    /// The `HOST:PORT` of the coordinator that is in charge of the stream; empty when there is no other to go to.
    package var elsewhere = ""

    /// A leave for `reason`.
    public init(reason: String = "") { self.reason = reason }

    init(_ fields: JSONFields) throws(JSONError) {
        reason = try fields.string("reason", byteCountLimit: 512, default: "")
        elsewhere = try fields.string("elsewhere", byteCountLimit: 261, default: "")
    }

    func write(into writer: inout JSONWriter) {
        writer.member("reason", reason)
        if !elsewhere.isEmpty { writer.member("elsewhere", elsewhere) }
    }
}
