/// How one stripe of a member goes.
public struct StripeReport: Equatable, Sendable {
    /// The stripe.
    public var stripe: UInt8 = 0
    /// Who sends it; nobody while the member looks for a parent.
    public var parent = MemberID.none
    /// Members between it and the source, the source counted: 1 for a primary.
    public var depth: UInt8 = 0
    /// Of 1000 packets due in the last interval, how many came in time.
    public var receivedPerMille: UInt16 = 1000
    /// The least RTT to a parent in its own site; 0 if unknown.
    package var roundTripMicroseconds: Int32 = 0
    /// Packets in the last interval that had to be repaired.
    public var repairedCount: UInt32 = 0

    /// A report of nothing.
    public init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        stripe = try fields.integer("stripe", in: 0...UInt8(StripeSet.countLimit - 1))
        parent = try fields.member("parent", default: MemberID.none)
        depth = try fields.integer("depth", in: 0...UInt8(AncestorPath.countLimit), default: 0)
        receivedPerMille = try fields.integer("received", in: 0...1000, default: 1000)
        roundTripMicroseconds = try fields.integer("rtt", in: 0...Int32.max, default: 0)
        repairedCount = try fields.integer("repaired", in: 0...UInt32.max, default: 0)
    }

    func write(into writer: inout JSONWriter) {
        writer.member("stripe", stripe)
        if parent != .none { writer.member("parent", parent.number) }
        writer.member("depth", depth)
        if receivedPerMille != 1000 { writer.member("received", receivedPerMille) }
        if roundTripMicroseconds != 0 { writer.member("rtt", roundTripMicroseconds) }
        if repairedCount != 0 { writer.member("repaired", repairedCount) }
    }
}

/// A member's statistics, sent every report interval (figure 9B, step 914).
public struct ReportMessage: Equatable, Sendable {
    /// Its stripes.
    public var stripeReports: [StripeReport] = []
    /// The children (of one stripe each) it sends to.
    public var childCount: UInt32 = 0
    /// Children it cannot keep up with: they should be moved.
    public var slowChildren: [MemberID] = []
    /// Where it is in the network.
    public var coordinate: NetworkCoordinate?
    /// The highest extended sequence number it has.
    public var highestSequence: Int64 = 0
    /// What its line carries out, as it measured, kilobits a second; 0 when it does not know or was told.
    public var uplinkKilobits: UInt32 = 0
    /// How the stream reached it since its last report.
    public var delivery = DeliveryReport()
    /// What it knows of congestion on its links.
    package var congestion = CongestionReport()
    /// The results of tests of its uplink.
    package var trials = TrialReport()

    /// A report of nothing.
    public init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        for stripeReport in try fields.objects("places", countLimit: StripeSet.countLimit) {
            stripeReports.append(try StripeReport(stripeReport))
        }
        childCount = try fields.integer("children", in: 0...1_000_000, default: 0)
        slowChildren = try fields.members("slow", countLimit: 64)
        coordinate = try fields.coordinate("coordinate")
        highestSequence = try fields.integer("highest", in: Int64.min...Int64.max, default: 0)
        uplinkKilobits = try fields.integer("uplink", in: 0...100_000_000, default: 0)
        delivery = try DeliveryReport(fields)
        congestion = try CongestionReport(fields)
        trials = try TrialReport(fields)
    }

    func write(into writer: inout JSONWriter) {
        writer.array("places") { writer in
            for stripeReport in stripeReports { writer.object { stripeReport.write(into: &$0) } }
        }
        writer.member("children", childCount)
        if !slowChildren.isEmpty { writer.member("slow", slowChildren.map(\.number)) }
        if let coordinate { writer.member("coordinate", coordinate) }
        writer.member("highest", highestSequence)
        if uplinkKilobits != 0 { writer.member("uplink", uplinkKilobits) }
        delivery.write(into: &writer)
        congestion.write(into: &writer)
        trials.write(into: &writer)
    }
}

/// A member hears nobody on some stripes and its backups are used up (figure 9A, step 904). Repeated while it lasts.
public struct StarvingMessage: Equatable, Sendable {
    /// The stripes.
    public var stripes: StripeSet
    /// Who should have sent them.
    public var parent: MemberID

    /// Nobody sends `stripes`; `parent` should.
    public init(stripes: StripeSet, parent: MemberID) {
        self.stripes = stripes
        self.parent = parent
    }

    init(_ fields: JSONFields) throws(JSONError) {
        stripes = try fields.stripes("stripes")
        parent = try fields.member("parent", default: MemberID.none)
    }

    func write(into writer: inout JSONWriter) {
        writer.member("stripes", stripes.rawValue)
        writer.member("parent", parent.number)
    }
}

/// A member went to another parent without being told to, or calls one because its own is silent.
public struct MovedMessage: Equatable, Sendable {
    /// Why.
    public enum Reason: String, Sendable {
        /// The old parent was silent.
        case silence
        /// The old parent said that it goes.
        case handover
        /// The old parent is below the member.
        case loop
        /// The old parent refused.
        case refused
    }

    /// The stripes.
    public var stripes: StripeSet
    /// The old parent.
    public var from: MemberID
    /// The new one; nobody while it is only being called.
    public var to: MemberID
    /// Why.
    public var reason: Reason

    /// `stripes` now come from `to`.
    public init(stripes: StripeSet, from: MemberID, to: MemberID, reason: Reason) {
        self.stripes = stripes
        self.from = from
        self.to = to
        self.reason = reason
    }

    init(_ fields: JSONFields) throws(JSONError) {
        stripes = try fields.stripes("stripes")
        from = try fields.member("from", default: MemberID.none)
        to = try fields.member("to", default: MemberID.none)
        guard let reason = Reason(rawValue: try fields.string("reason", default: "silence")) else {
            throw JSONError("'reason' of 'moved' is not silence, handover, loop or refused")
        }
        self.reason = reason
    }

    func write(into writer: inout JSONWriter) {
        writer.member("stripes", stripes.rawValue)
        writer.member("from", from.number)
        writer.member("to", to.number)
        writer.member("reason", reason.rawValue)
    }
}

/// How the stream is.
public struct StreamStateMessage: Equatable, Sendable {
    /// The stream's SSRC; 0 while there is no source.
    public var epoch: UInt32
    /// It is over: `highestSequence` is its last packet.
    public var hasEnded: Bool
    /// How far it has come.
    public var highestSequence: Int64
    /// The coordinator's key period, by which admission tokens are judged.
    public var keyPeriod: UInt32
    /// The groups that carry the stream too.
    package var multicast = MulticastOffer()
    /// Where and when it began, if its source has said so.
    package var origin: StreamOrigin?
    /// The stream's renditions.
    package var renditions: [RenditionOffer] = []
    /// For the source: the members that get nothing, if that has changed.
    package var starved: [StarvedMembers]?
    /// Why the source has just stopped sending.
    package var absence: InputAbsence?

    /// A state of these values.
    public init(epoch: UInt32, hasEnded: Bool, highestSequence: Int64, keyPeriod: UInt32) {
        self.epoch = epoch
        self.hasEnded = hasEnded
        self.highestSequence = highestSequence
        self.keyPeriod = keyPeriod
    }

    init(_ fields: JSONFields) throws(JSONError) {
        epoch = try fields.integer("epoch", in: 0...UInt32.max)
        hasEnded = try fields.boolean("ended", default: false)
        highestSequence = try fields.integer("highest", in: Int64.min...Int64.max, default: 0)
        keyPeriod = try fields.integer("era", in: 0...UInt32.max, default: 0)
        multicast = try MulticastOffer(fields)
        origin = try StreamOrigin(fields)
        renditions = try RenditionOffer.list(fields)
        starved = try StarvedMembers.list(fields)
        absence = InputAbsence(rawValue: try fields.string("input", byteCountLimit: 64, default: ""))
    }

    func write(into writer: inout JSONWriter) {
        writer.member("epoch", epoch)
        writer.member("ended", hasEnded)
        writer.member("highest", highestSequence)
        writer.member("era", keyPeriod)
        multicast.write(into: &writer)
        origin?.write(into: &writer)
        RenditionOffer.write(renditions, into: &writer)
        StarvedMembers.write(starved, into: &writer)
        if let absence { writer.member("input", absence.rawValue) }
    }
}

/// How the stream reached a member since its last report: for people to see, no decision is made by it.
public struct DeliveryReport: Equatable, Sendable {
    /// Media that came, kilobits a second.
    public var kilobits: UInt32 = 0
    /// How far behind the source it plays, milliseconds.
    public var latencyMilliseconds: UInt32 = 0
    /// Packets that did not come in time.
    public var lostCount: UInt32 = 0
    /// Packets that had to be repaired.
    public var repairedCount: UInt32 = 0
    /// Packets in which a source has found its transport stream damaged.
    package var damagedCount: UInt32 = 0
    /// The length of the longest RTP packet that a source has sent.
    package var packetByteCount: UInt16 = 0
    /// By which paths it came.
    package var paths = PathReport()

    /// A report of nothing.
    public init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        kilobits = try fields.integer("rate", in: 0...UInt32.max, default: 0)
        latencyMilliseconds = try fields.integer("latency", in: 0...UInt32.max, default: 0)
        lostCount = try fields.integer("lost", in: 0...UInt32.max, default: 0)
        damagedCount = try fields.integer("damaged", in: 0...UInt32.max, default: 0)
        packetByteCount = try fields.integer("packetBytes", in: 0...UInt16.max, default: 0)
        paths = try PathReport(fields)
        repairedCount = try fields.integer("repaired", in: 0...UInt32.max, default: 0)
    }

    func write(into writer: inout JSONWriter) {
        if kilobits != 0 { writer.member("rate", kilobits) }
        if latencyMilliseconds != 0 { writer.member("latency", latencyMilliseconds) }
        if lostCount != 0 { writer.member("lost", lostCount) }
        if damagedCount != 0 { writer.member("damaged", damagedCount) }
        if packetByteCount != 0 { writer.member("packetBytes", packetByteCount) }
        if paths != PathReport() { paths.write(into: &writer) }
        if repairedCount != 0 { writer.member("repaired", repairedCount) }
    }
}

/// Somebody asks how a stream is.
public struct InspectMessage: Equatable, Sendable {
    /// The stream's name.
    public var stream: String
    /// What lets one look; empty where the stream is open.
    public var token: String
    /// What the requester understands.
    package var features: Features = []

    /// How is `stream`?
    public init(stream: String, token: String = "") {
        self.stream = stream
        self.token = token
    }

    init(_ fields: JSONFields) throws(JSONError) {
        stream = try fields.string("stream", byteCountLimit: 128)
        token = try fields.string("token", byteCountLimit: 1024, default: "")
        features = try Features(fields)
    }

    func write(into writer: inout JSONWriter) {
        writer.member("stream", stream)
        if !token.isEmpty { writer.member("token", token) }
        features.write(into: &writer)
    }
}
