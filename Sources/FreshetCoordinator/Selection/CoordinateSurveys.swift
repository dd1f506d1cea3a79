import FreshetCore
import FreshetWire

/// Keeps the members' network coordinates current: names landmarks, to which a member measures its RTT.
struct CoordinateSurveys {
    /// A survey has landmarks from anywhere and the nearest ones, out of a random sample.
    private static let randomCount = 10
    private static let nearCount = 4
    private static let sampleCount = 40
    /// Fewer landmarks do not fix a coordinate.
    private static let leastCount = 3
    /// The errors that are assumed for the source, which is the origin, and for a neighbour's coordinate.
    private static let sourcePerMille: Int32 = 50
    private static let guessPerMille: Int32 = 500

    /// The last coordinate that was reported from each subnet.
    private var coordinateOfSubnet: [UInt64: NetworkCoordinate] = [:]

    /// Gives a member that joins its own coordinate, or else a neighbour's.
    func locate(_ member: Int, _ join: JoinMessage, in tree: inout TreeModel) {
        let subnet = tree.members[member].endpoint.address.subnet
        var coordinate = tree.members[member].location.coordinate
        if let own = join.coordinate, own.isSane {
            coordinate = own
        } else if join.role == .source {
            coordinate.errorPerMille = Self.sourcePerMille
        } else if let guess = coordinateOfSubnet[subnet] {
            coordinate = guess
            coordinate.errorPerMille = max(guess.errorPerMille, Self.guessPerMille)
        }
        tree.members[member].location.move(to: coordinate, subnet: subnet)
        tree.members[member].location.note(routers: join.routers)
    }

    mutating func note(_ coordinate: NetworkCoordinate?, of member: Int, in tree: inout TreeModel) {
        guard let coordinate, coordinate.isSane else { return }
        let subnet = tree.members[member].endpoint.address.subnet
        tree.members[member].location.move(to: coordinate, subnet: subnet)
        if coordinateOfSubnet.count < tree.configuration.memberLimit || coordinateOfSubnet[subnet] != nil {
            coordinateOfSubnet[subnet] = coordinate
        }
    }

    /// Only entries survey for their site, and serve as landmarks. All its members together would fill its uplink.
    static func surveyIfDue(_ member: Int, in tree: inout TreeModel) {
        if tree.stripes.allSatisfy({ tree.hasParentInSite(member, $0) }) { return }
        guard tree.members[member].location.isSurveyDue(isSource: member == tree.source, now: tree.now) else {
            return
        }
        var message = SurveyMessage()
        for landmark in landmarks(for: member, in: &tree) where !tree.members.isApart(landmark, from: member)
        {
            let endpoint = tree.members[landmark].endpoint
            let address = endpoint.otherAddress(for: tree.members[member].endpoint) ?? endpoint.address
            message.landmarks.append(
                Landmark(address: address, coordinate: tree.members[landmark].location.coordinate))
        }
        let isEnough = message.landmarks.count >= leastCount
        tree.members[member].location.noteSurvey(wasSent: isEnough, now: tree.now)
        if isEnough { Signalling.send(.survey(message), to: member, in: &tree) }
    }

    private static func landmarks(for member: Int, in tree: inout TreeModel) -> [Int] {
        var found: [Int] = []
        if let source = tree.source, source != member { found.append(source) }
        var others: [(roundTrip: Int32, member: Int)] = []
        for _ in 0..<sampleCount {
            let drawn = Int(tree.random.below(UInt64(tree.members.indices.count)))
            let other = tree.entry(above: drawn, 0) ?? drawn
            guard other != member, tree.members[other].location.suitsLandmark,
                tree.members[other].connection != nil,
                tree.members[other].endpoint.reach == .open, !found.contains(other)
            else { continue }
            if found.count < randomCount {
                found.append(other)
            } else if !others.contains(where: { $0.member == other }) {
                others.append((tree.members.roundTrip(member, other), other))
            }
        }
        guard tree.members[member].location.isKnown else { return found }
        return found + others.sorted(by: <).prefix(nearCount).map(\.member)
    }
}
