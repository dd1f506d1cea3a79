/// A path by which a member of a tree gets the stream. The raw value is that of the `feedPath` gauge.
package enum FeedPath: Int, CaseIterable, Sendable {
    /// From a parent.
    case tree = 1
    /// From the source's multicast group.
    case group
    /// From the multicast group of a bridge on its LAN.
    case island

    /// Its name in reports and statistics.
    package var name: String {
        switch self {
        case .tree: "tree"
        case .group: "group"
        case .island: "island"
        }
    }
}

/// By which path a member is fed, and how many packets each path has brought first since it joined.
package struct PathReport: Equatable, Sendable {
    /// The path that feeds it now.
    package var fed = FeedPath.tree
    /// It sends the stream to its island's group.
    package var isBridge = false
    /// The other member that it hears as its island's bridge, or `MemberID.none`; `nil` if it does not say.
    package var heardBridge: MemberID?
    /// Packets by path.
    package var byTree = 0, byGroup = 0, byIsland = 0

    /// A member that has received nothing.
    package init() {}

    init(_ fields: JSONFields) throws(JSONError) {
        let name = try fields.string("fed", default: "")
        fed = FeedPath.allCases.first { $0.name == name } ?? .tree
        isBridge = try fields.boolean("bridge", default: false)
        if fields.has("heardBridge") {
            heardBridge = MemberID(try fields.integer("heardBridge", in: 0...UInt32.max, default: 0))
        }
        byTree = try fields.integer("receivedByTree", in: 0...1 << 48, default: 0)
        byGroup = try fields.integer("receivedByGroup", in: 0...1 << 48, default: 0)
        byIsland = try fields.integer("receivedByIsland", in: 0...1 << 48, default: 0)
    }

    /// Writes the members that a `report` and the coordinator's stream page have.
    package func write(into writer: inout JSONWriter) {
        writer.member("fed", fed.name)
        if isBridge { writer.member("bridge", true) }
        if let heardBridge { writer.member("heardBridge", heardBridge.number) }
        writer.member("receivedByTree", byTree)
        writer.member("receivedByGroup", byGroup)
        writer.member("receivedByIsland", byIsland)
    }
}
