import FreshetCore

/// One of the two networks that the viewers of a fault sweep are on.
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

    init(name: String, random: inout PRNG) {
        let kinds: [Kind] = [
            .homes, .homes, .homes, .office, .office, .office, .nat, .nat, .symmetricNAT, .isolated,
        ]
        self.name = name
        kind = kinds[Int(random.below(UInt64(kinds.count)))]
        if takesOneCopy { uplinkPercent = [150, 200, 300, 1000][Int(random.below(4))] }
    }

    var hasNAT: Bool { kind == .nat || kind == .symmetricNAT }
    var takesOneCopy: Bool { kind == .office || hasNAT }

    /// Its line of the plan.
    var line: String { "\(name): \(kind.rawValue)" + (uplinkPercent.map { " uplink \($0) %" } ?? "") }
}
