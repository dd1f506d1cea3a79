package import FreshetCore

/// What one cache holds of one epoch. There may be gaps between `first` and `last`.
package struct Holding: Equatable, Sendable {
    /// The stream's SSRC.
    package var epoch: UInt32
    /// The oldest and the newest packet.
    package var first, last: Int64
    /// Stream time from the oldest to the newest.
    package var milliseconds: Int64 = 0
    /// When the cache first saw the epoch, in Unix milliseconds.
    package var began: Int64 = 0
    /// The first packet of the epoch, if the holder has been told that. A new coordinator does not know it.
    package var origin: Int64?
    /// The holder still receives it.
    package var isLive = false

    /// The packets `first` to `last` of `epoch`.
    package init(epoch: UInt32, first: Int64, last: Int64) {
        self.epoch = epoch
        self.first = first
        self.last = last
    }

    init(_ fields: JSONFields) throws(JSONError) {
        self.init(
            epoch: try fields.epoch("epoch"), first: try fields.count("first"), last: try fields.count("last")
        )
        guard first <= last else { throw JSONError("'first' is greater than 'last'") }
        milliseconds = try fields.count("span")
        began = try fields.count("began")
        origin = try fields.sequence("origin")
        isLive = try fields.boolean("live", default: false)
    }

    func write(into writer: inout JSONWriter) {
        writer.member("epoch", epoch)
        writer.member("first", first)
        writer.member("last", last)
        writer.member("span", milliseconds)
        writer.member("began", began)
        writer.member("live", isLive)
        if let origin { writer.member("origin", origin) }
    }
}

/// `holds`: what a member's cache holds, where it serves, and its counts.
package struct HoldsMessage: Equatable, Sendable {
    /// The most epochs in one message.
    package static let holdingLimit = 16

    /// Where its feed listens, as it knows itself; `nil` when it does not serve.
    package var address: PeerAddress?
    /// The fingerprint of the feed's certificate, in base64url.
    package var pin = ""
    /// The key of the admission tokens for its feed, and the key period that they are to carry.
    package var key = SipKey(low: 0, high: 0), keyPeriod: UInt32 = 0
    /// It is the stream's source, and is asked last.
    package var isSource = false
    /// Its number in the tree, if it has one.
    package var member = MemberID.none
    /// The newest epoch first.
    package var holdings: [Holding] = []
    /// Packets since it started.
    package var served: Int64 = 0, fetched: Int64 = 0, healed: Int64 = 0

    /// Holds nothing.
    package init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        address = try fields.addressIfThere("address")
        if address != nil {
            pin = try fields.string("pin", byteCountLimit: 43)
            key = SipKey(low: try fields.word("keyLow"), high: try fields.word("keyHigh"))
            keyPeriod = try fields.epoch("era")
        }
        isSource = try fields.boolean("source", default: false)
        member = try fields.member("member", default: MemberID.none)
        for each in try fields.objects("epochs", countLimit: HoldsMessage.holdingLimit) {
            holdings.append(try Holding(each))
        }
        served = try fields.count("served")
        fetched = try fields.count("fetched")
        healed = try fields.count("healed")
    }

    func write(into writer: inout JSONWriter) {
        if let address {
            writer.member("address", address.description)
            writer.member("pin", pin)
            writer.member("keyLow", word: key.low)
            writer.member("keyHigh", word: key.high)
            writer.member("era", keyPeriod)
        }
        writer.member("source", isSource)
        writer.member("member", member.number)
        writer.array("epochs") { writer in
            for holding in holdings { writer.object { holding.write(into: &$0) } }
        }
        writer.member("served", served)
        writer.member("fetched", fetched)
        writer.member("healed", healed)
    }
}

/// A feed that a client may fetch from.
package struct Holder: Equatable, Sendable {
    /// Where it listens (TCP).
    package var address: PeerAddress
    /// The fingerprint of its certificate, in base64url.
    package var pin: String
    /// Admits the client.
    package var admissionToken: AdmissionToken
    /// What it holds of the epoch.
    package var holding: Holding
    /// It is the stream's source.
    package var isSource: Bool

    /// A holder with these values.
    package init(
        address: PeerAddress, pin: String, admissionToken: AdmissionToken, holding: Holding, isSource: Bool
    ) {
        self.address = address
        self.pin = pin
        self.admissionToken = admissionToken
        self.holding = holding
        self.isSource = isSource
    }

    init(_ fields: JSONFields) throws(JSONError) {
        guard let admissionToken = AdmissionToken(hexadecimal: try fields.string("ticket")) else {
            throw JSONError("'ticket' of a holder cannot be read")
        }
        self.init(
            address: try fields.address(try fields.string("address", byteCountLimit: 64)),
            pin: try fields.string("pin", byteCountLimit: 43), admissionToken: admissionToken,
            holding: try Holding(fields),
            isSource: try fields.boolean("source", default: false))
    }

    func write(into writer: inout JSONWriter) {
        writer.member("address", address.description)
        writer.member("pin", pin)
        writer.member("ticket", admissionToken.hexadecimal)
        writer.member("source", isSource)
        holding.write(into: &writer)
    }
}

/// `holders`: how far an epoch has come and, in answer to `locate`, who holds it.
package struct HoldersMessage: Equatable, Sendable {
    /// The epoch's first packet, by the word of the coordinator or of a holder.
    package var origin: Int64? { first ?? holders?.compactMap(\.holding.origin).min() }

    /// The most holders in one message.
    package static let holderLimit = 9

    /// The stream's SSRC; 0 while there is neither a source nor a holder.
    package var epoch: UInt32 = 0
    /// The epoch's first packet and its newest, where known.
    package var first, highest: Int64?
    /// How long ago the first packet was sent, if the source has said so.
    package var ageMilliseconds: Int64?
    /// `highest` is the last packet.
    package var hasEnded = false
    /// Another source may follow one that has ended.
    package var awaitsNext = true
    /// The client's address as the coordinator sees it.
    package var seen: PeerAddress?
    /// In the order in which to try them; `nil` when the message answers no `locate`.
    package var holders: [Holder]?

    /// Knows of no stream.
    package init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        epoch = try fields.epoch("epoch")
        first = try fields.sequence("first")
        highest = try fields.sequence("highest")
        ageMilliseconds = try StreamOrigin(fields)?.ageMilliseconds
        hasEnded = try fields.boolean("ended", default: false)
        awaitsNext = try fields.boolean("awaits", default: true)
        seen = try fields.addressIfThere("seen")
        guard fields.has("holders") else { return }
        var list: [Holder] = []
        for each in try fields.objects("holders", countLimit: 32) { list.append(try Holder(each)) }
        holders = list
    }

    func write(into writer: inout JSONWriter) {
        writer.member("epoch", epoch)
        if let first { writer.member("first", first) }
        if let highest { writer.member("highest", highest) }
        if let ageMilliseconds { writer.member("age", ageMilliseconds) }
        writer.member("ended", hasEnded)
        writer.member("awaits", awaitsNext)
        if let seen { writer.member("seen", seen.description) }
        guard let holders else { return }
        writer.array("holders") { writer in
            for holder in holders { writer.object { holder.write(into: &$0) } }
        }
    }
}

/// The messages on a connection to the coordinator whose `join` was `idle`. No other connection carries them.
package enum DirectoryMessage: Equatable, Sendable {
    /// Client: this is my cache.
    case holds(HoldsMessage)
    /// Client: who holds `epoch` from packet `from` on? Epoch 0 stands for the latest.
    case locate(epoch: UInt32, from: Int64)
    /// Coordinator: the answer to `join` and `locate`; also sent when the stream starts or ends.
    case holders(HoldersMessage)

    /// How often a client speaks at least to one of several coordinators, whose answers show that it has not frozen.
    package static let keepaliveInterval = Nanoseconds.seconds(2)

    /// The message in `text`; `nil` for one of another type.
    package static func parse(_ text: RawSpan) throws(JSONError) -> DirectoryMessage? {
        let value = try JSONParser.parse(text)
        let type = try JSONFields(value, of: "message").string("type", byteCountLimit: 32)
        let fields = try JSONFields(value, of: type)
        switch type {
        case "holds": return .holds(try HoldsMessage(fields))
        case "locate": return .locate(epoch: try fields.epoch("epoch"), from: try fields.count("from"))
        case "holders": return .holders(try HoldersMessage(fields))
        default: return nil
        }
    }

    /// The message as JSON text.
    package var text: [UInt8] {
        switch self {
        case .holds(let message): JSONWriter.message("holds") { message.write(into: &$0) }
        case .holders(let message): JSONWriter.message("holders") { message.write(into: &$0) }
        case .locate(let epoch, let from):
            JSONWriter.message("locate") { writer in
                writer.member("epoch", epoch)
                writer.member("from", from)
            }
        }
    }
}

/// Why a connection joins without taking a slot in the tree.
package enum IdleRole: String, Sendable {
    /// A viewer that gets the whole stream from feeds. It counts as a viewer.
    case viewer
    /// A cache, or the second connection of a member of the tree.
    case cache
}
