/// One parent that a member may turn to.
public struct ParentOffer: Equatable, Sendable {
    /// Who.
    public var member: MemberID
    /// Where.
    public var address: PeerAddress
    /// Where it is within the network that both are in, behind one NAT: tried first.
    public var inside: PeerAddress?
    /// Which stripes to request, and for which it is a warm backup.
    public var admissionToken: AdmissionToken
    /// It is in the member's own site.
    package var isInSite = false

    /// The offer of `member` at `address`.
    public init(
        member: MemberID, address: PeerAddress, inside: PeerAddress? = nil, admissionToken: AdmissionToken
    ) {
        self.member = member
        self.address = address
        self.inside = inside
        self.admissionToken = admissionToken
    }
}

/// A member's parents, whole: for the stripes it names it replaces what was assigned before.
public struct AssignMessage: Equatable, Sendable {
    /// The stripes that this is about.
    public var stripes: StripeSet = []
    /// The parents, primary or backup by their admission tokens.
    public var offers: [ParentOffer] = []
    /// How far the tree has come when this is sent: the extended sequence number to ask from; `nil` to start at the
    /// parent's last keyframe.
    public var fromSequence: Int64?
    /// Other members are behind the same uplink.
    package var sharesUplink = false
    /// The site's entry does not use the source's group, and those below it must not either.
    package var avoidsGroup = false
    /// Why the member has no parent, or why its parent has failed it.
    package var cause: StarvationCause?
    /// The rate at which it is to test its uplink with padding; 0 for no test.
    package var paddingKilobits: UInt32 = 0

    /// An assignment of nothing.
    public init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        stripes = try fields.stripes("stripes")
        offers = try fields.offers("parents", countLimit: 64)
        sharesUplink = try fields.boolean("sharesUplink", default: false)
        avoidsGroup = try fields.boolean("avoidsGroup", default: false)
        cause = StarvationCause(rawValue: try fields.string("cause", byteCountLimit: 64, default: ""))
        paddingKilobits = try fields.integer("padding", in: 0...UInt32.max, default: 0)
        if fields.has("from") { fromSequence = try fields.integer("from", in: Int64.min...Int64.max) }
    }

    func write(into writer: inout JSONWriter) {
        writer.member("stripes", stripes.rawValue)
        writer.member("parents", offers)
        if sharesUplink { writer.member("sharesUplink", true) }
        if avoidsGroup { writer.member("avoidsGroup", true) }
        if let cause { writer.member("cause", cause.rawValue) }
        if paddingKilobits > 0 { writer.member("padding", paddingKilobits) }
        if let fromSequence { writer.member("from", fromSequence) }
    }
}

/// Whom a member may turn to when its parent and its warm backups fail while the coordinator is away. It replaces the one
/// before.
public struct ColdBackupsMessage: Equatable, Sendable {
    /// How many parents a message may name.
    public static let offerLimit = 16
    /// In the order in which they are to be called. They know nothing of it, and keep no slot.
    public var offers: [ParentOffer]

    /// A message that names `offers`.
    public init(offers: [ParentOffer]) { self.offers = offers }

    init(_ fields: JSONFields) throws(JSONError) {
        offers = try fields.offers("parents", countLimit: ColdBackupsMessage.offerLimit)
    }

    func write(into writer: inout JSONWriter) { writer.member("parents", offers) }
}

/// A parent is told of a child that comes (figure 9C, step 920). The child subscribes by itself; the parent opens its own
/// NAT towards it and keeps a slot.
public struct ForwardMessage: Equatable, Sendable {
    /// Who.
    public var child: MemberID
    /// Where; a datagram to it opens the way back.
    public var address: PeerAddress
    /// Where it is within the network that both are in, behind one NAT.
    public var inside: PeerAddress?
    /// What it will request.
    public var stripes: StripeSet
    /// What it holds the parent as a warm backup for.
    public var backupStripes: StripeSet
    /// It is no member any more: its slots are free at once.
    public var isGone: Bool
    /// The link crosses a site's uplink, so history is not sent in a burst.
    package var isPaced = false
    /// Stripes that it does not receive any more, and that only fill its site's uplink. They stop at once.
    package var stoppedStripes = StripeSet()
    /// The child is on trial, and the paths to these neighbours show whether the uplink is full; `nil` for no trial.
    package var trialWitnesses: [MemberID]?
    /// The parent's uplink is full, and the child is dropped although it has no other parent.
    package var isDropped = false
    /// The child has waited for a parent since the stream began, and is owed its beginning.
    package var hasWaited = false

    /// Forward `stripes` to `child`.
    public init(
        child: MemberID, address: PeerAddress, inside: PeerAddress? = nil, stripes: StripeSet,
        backupStripes: StripeSet, isGone: Bool = false
    ) {
        self.child = child
        self.address = address
        self.inside = inside
        self.stripes = stripes
        self.backupStripes = backupStripes
        self.isGone = isGone
    }

    init(_ fields: JSONFields) throws(JSONError) {
        child = try fields.member("child")
        address = try fields.address(try fields.string("address", byteCountLimit: 64))
        inside = try fields.addressIfThere("inside")
        stripes = try fields.stripes("stripes")
        backupStripes = try fields.stripes("backup", default: [])
        isGone = try fields.boolean("gone", default: false)
        isPaced = try fields.boolean("paced", default: false)
        stoppedStripes = try fields.stripes("stop", default: [])
        if fields.has("trial") { trialWitnesses = try fields.members("trial", countLimit: 16) }
        isDropped = try fields.boolean("drop", default: false)
        hasWaited = try fields.boolean("waited", default: false)
    }

    func write(into writer: inout JSONWriter) {
        writer.member("child", child.number)
        writer.member("address", address.description)
        if let inside { writer.member("inside", inside.description) }
        writer.member("stripes", stripes.rawValue)
        writer.member("backup", backupStripes.rawValue)
        if isGone { writer.member("gone", true) }
        if isPaced { writer.member("paced", true) }
        if !stoppedStripes.isEmpty { writer.member("stop", stoppedStripes.rawValue) }
        if let trialWitnesses { writer.member("trial", trialWitnesses.map(\.number)) }
        if isDropped { writer.member("drop", true) }
        if hasWaited { writer.member("waited", true) }
    }
}

extension JSONFields {
    fileprivate func offers(_ name: String, countLimit: Int) throws(JSONError) -> [ParentOffer] {
        var offers: [ParentOffer] = []
        for offer in try objects(name, countLimit: countLimit) {
            guard
                let admissionToken = AdmissionToken(
                    hexadecimal: try offer.string("ticket", byteCountLimit: 72))
            else {
                throw JSONError(
                    "'ticket' is not \(2 * AdmissionToken.byteCount) hexadecimal digits of version 1")
            }
            let address = try offer.address(try offer.string("address", byteCountLimit: 64))
            let inside = try offer.addressIfThere("inside")
            var parent = ParentOffer(
                member: try offer.member("member"), address: address, inside: inside,
                admissionToken: admissionToken)
            parent.isInSite = try offer.boolean("inSite", default: false)
            offers.append(parent)
        }
        return offers
    }
}

extension JSONWriter {
    fileprivate mutating func member(_ name: StaticString, _ offers: [ParentOffer]) {
        array(name) { writer in
            for offer in offers {
                writer.object { writer in
                    writer.member("member", offer.member.number)
                    writer.member("address", offer.address.description)
                    if let inside = offer.inside { writer.member("inside", inside.description) }
                    writer.member("ticket", offer.admissionToken.hexadecimal)
                    if offer.isInSite { writer.member("inSite", true) }
                }
            }
        }
    }
}
