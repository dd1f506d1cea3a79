/// Why a member of a tree does not get the stream, as its coordinator sees it.
package enum StarvationCause: String, CaseIterable, Sendable {
    case childLimit, sourceUplink, siteUplink, parentUplink, unreachable, upstream

    /// The cause for a person, to follow a colon.
    package var explanation: String {
        switch self {
        case .childLimit:
            "the source is at its --children limit, and no member can forward more"
        case .sourceUplink: "the source's uplink is full, and no member can forward more"
        case .siteUplink: "the site's uplink is full, and no member of the site has a free slot"
        case .parentUplink: "the parent's uplink is too slow"
        case .unreachable: "no parent's packets arrive; UDP may be blocked, or the path's MTU too small"
        case .upstream: "the parent has nothing to forward"
        }
    }
}

/// The members that get nothing for one cause. The coordinator tells the source, for its log.
package struct StarvedMembers: Equatable, Sendable {
    /// So many addresses are named at most.
    package static let addressLimit = 8

    /// Why they get nothing.
    package let cause: StarvationCause
    /// How many they are.
    package private(set) var count = 0
    /// The addresses of the first of them.
    package private(set) var addresses: [PeerAddress] = []

    /// Nobody yet.
    package init(_ cause: StarvationCause) { self.cause = cause }

    /// Adds the member at `address`.
    package mutating func add(_ address: PeerAddress) {
        count += 1
        if addresses.count < Self.addressLimit { addresses.append(address) }
    }

    /// The member `starved` of `fields`, without the causes of later releases; `nil` if there is none.
    static func list(_ fields: JSONFields) throws(JSONError) -> [StarvedMembers]? {
        guard fields.has("starved") else { return nil }
        var list: [StarvedMembers] = []
        for item in try fields.objects("starved", countLimit: 32) {
            guard let cause = StarvationCause(rawValue: try item.string("cause", byteCountLimit: 64)) else {
                continue
            }
            var members = StarvedMembers(cause)
            for text in try item.strings("addresses", countLimit: addressLimit) {
                members.addresses.append(try item.address(text))
            }
            members.count = try item.integer("count", in: members.addresses.count...100_000_000)
            list.append(members)
        }
        return list
    }

    static func write(_ list: [StarvedMembers]?, into writer: inout JSONWriter) {
        guard let list else { return }
        writer.array("starved") { writer in
            for members in list {
                writer.object { writer in
                    writer.member("cause", members.cause.rawValue)
                    writer.member("count", members.count)
                    writer.member("addresses", members.addresses.map(\.description))
                }
            }
        }
    }
}
