import FreshetCore

/// One of the networks that the viewers of a fault sweep are on.
struct SweepSite {
    /// What its viewers share.
    enum Kind: String, CaseIterable {
        /// Nothing: each has a public subnet of its own.
        case homes
        /// A private subnet and an uplink.
        case office
        /// A public address and an uplink. A symmetric NAT has a port for each destination.
        case nat, symmetricNAT = "symmetric-nat"
        /// A subnet in which no unicast passes between them.
        case isolated
    }

    let name: String
    let kind: Kind
    /// What its uplink carries in each direction, in percent of the stream; `nil` for no limit.
    private(set) var uplinkPercent: Int?
    /// The sending direction of a branch's uplink, where ``uplinkPercent`` is the receiving one.
    private(set) var upstream: SweepUplink?
    /// It reaches the source's network and no other site, as in a hub-and-spoke VPN.
    private(set) var isSpoke = false

    init(name: String, random: inout PRNG) {
        let kinds: [Kind] = [
            .homes, .homes, .homes, .office, .office, .office, .nat, .nat, .symmetricNAT, .isolated,
        ]
        self.name = name
        kind = kinds[Int(random.below(UInt64(kinds.count)))]
        if takesOneCopy { uplinkPercent = [150, 200, 300, 1000][Int(random.below(4))] }
    }

    /// Draws a branch. The upstream of one that `isSlow` carries less than a copy.
    init(branch number: Int, isSlow: Bool, isSpoke: Bool, random: inout PRNG) {
        name = "branch-\(number)"
        kind = random.pick([.office, .office, .office, .nat, .symmetricNAT, .homes, .homes])
        uplinkPercent = random.pick([200, 300, 1000])
        upstream = SweepUplink(percent: random.pick(isSlow ? [20, 50, 80] : [300, 1000]), random: &random)
        self.isSpoke = isSpoke
    }

    var hasNAT: Bool { kind == .nat || kind == .symmetricNAT }
    var takesOneCopy: Bool { kind == .office || hasNAT }

    /// Its line of the plan.
    var line: String {
        let words = [uplinkPercent.map { "uplink \($0) %" }, upstream?.words, isSpoke ? "spoke" : nil]
        return "\(name): " + ([kind.rawValue] + words.compactMap { $0 }).joined(separator: " ")
    }
}
