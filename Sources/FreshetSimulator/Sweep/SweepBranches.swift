import FreshetCore

/// The further sites that some seeds of a fault sweep draw, and what the source can send to them. Their viewers and the
/// source have the default options.
struct SweepBranches {
    /// What limits the source.
    enum Supply: Equatable {
        case unlimited
        /// `--children`.
        case children(Int)
        /// An uplink that carries a few copies.
        case uplink(SweepUplink)
    }

    let supply: Supply
    private(set) var sites: [SweepSite] = []
    /// For each viewer, its index in ``sites`` and whether it forwards.
    private(set) var viewers: [(site: Int, forwards: Bool)] = []

    /// Draws up to `limit` sites.
    init(limit: Int, random: inout PRNG) {
        let count = min(limit, 2 + Int(random.below(random.pick([6, 6, 14, 37]))))
        let copies = 2 + Int(random.below(6))
        let link = SweepUplink(percent: copies * 100 + 50, random: &random)
        supply = random.pick([.unlimited, .unlimited, .children(copies), .uplink(link)])
        let slowQuarters: UInt64 = random.pick([0, 2, 4, 4])
        let areSpokes = random.chance(1, in: 4)
        for index in 0..<count {
            let isSlow = random.below(4) < slowQuarters
            let site = SweepSite(branch: index + 1, isSlow: isSlow, isSpoke: areSpokes, random: &random)
            sites.append(site)
            if site.kind == .homes {
                viewers.append((index, random.chance(2, in: 3)))
            } else {
                let viewerCount = 1 + Int(random.below(count > 16 ? 2 : 3))
                viewers += Array(repeating: (index, true), count: viewerCount)
            }
        }
    }

    /// How many of the sites the links can certainly serve. An exporting site counts only if every site can reach it and
    /// its upstream is far wider than the two copies that it is counted with.
    func servableCount(of video: SweepVideo) -> Int {
        let direct: Int
        switch supply {
        case .unlimited: return sites.count
        case .children(let count): direct = count
        // A copy needs a tenth more for repair and control, and a new child a third more for its history.
        case .uplink(let link): direct = max(1, (link.percent * 100 / video.peakPercent - 33) / 110)
        }
        let exporters = Set(viewers.filter(\.forwards).map(\.site)).count {
            !sites[$0].isSpoke && !sites[$0].hasNAT && sites[$0].upstream?.percent ?? 0 >= 1000
        }
        return min(sites.count, direct + 2 * exporters)
    }

    /// For the description of the plan.
    var words: String {
        switch supply {
        case .unlimited: " branches"
        case .children(let count): " branches children \(count)"
        case .uplink(let link): " branches thin-source \(link.words)"
        }
    }
}

extension PRNG {
    /// One of `choices`, which are not empty.
    mutating func pick<Choice>(_ choices: [Choice]) -> Choice { choices[Int(below(UInt64(choices.count)))] }
}
