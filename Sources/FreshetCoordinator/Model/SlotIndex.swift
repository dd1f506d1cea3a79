import FreshetCore

/// Finds members with unused slots in constant time, whatever the size of the tree.
struct SlotIndex {
    private var buckets: Buckets
    /// Members with an unused slot, whatever their home stripe, and where each member is in that list.
    private(set) var spare: [Int32] = []
    private var positionInSpare: [Int32] = []

    private let stripeCount: Int

    init(stripeCount: Int) {
        self.stripeCount = stripeCount
        buckets = Buckets(stripeCount: 2 * stripeCount)
    }

    /// The free slots of members that share an uplink are filed apart, as if they were of this further stripe.
    func exports(of stripe: Int) -> Int { stripeCount + stripe }

    func hasFreeSlots(stripe: Int, depth: Int) -> Bool { buckets.offers(stripe: stripe, depth: depth) > 0 }

    /// Moves `member` to the bucket `key`; -1 is none.
    mutating func file(_ member: Int, _ stripe: Int, under key: Int, _ forest: inout Forest) {
        let (old, position) = (Int(forest[member, stripe].bucket), forest[member, stripe].bucketIndex)
        if old == key { return }
        if old >= 0, let moved = buckets.remove(at: Int(position), from: old) {
            forest[moved, stripe].bucketIndex = position
        }
        forest[member, stripe].bucket = Int32(key)
        if key >= 0 { forest[member, stripe].bucketIndex = Int32(buckets.add(member, to: key)) }
    }

    mutating func note(_ member: Int, hasSpare: Bool) {
        while positionInSpare.count <= member { positionInSpare.append(-1) }
        let position = positionInSpare[member]
        if hasSpare, position < 0 {
            positionInSpare[member] = Int32(spare.count)
            spare.append(Int32(member))
        } else if !hasSpare, position >= 0 {
            let last = spare.removeLast()
            if Int(position) < spare.count {
                spare[Int(position)] = last
                positionInSpare[Int(last)] = position
            }
            positionInSpare[member] = -1
        }
    }

    /// Up to 20 members with a free slot at `depth`: from `cell`, from its neighbours, and then from anywhere.
    func candidates(near cell: Int, stripe: Int, depth: Int, random: inout PRNG) -> [Int] {
        var found: [Int] = []
        func draw(_ count: Int, from cell: Int, _ random: inout PRNG) {
            let key = Buckets.key(offering: cell, stripe: stripe, depth: depth)
            Self.sample(count, of: buckets[key], into: &found, &random)
        }
        draw(12, from: cell, &random)
        for (down, right) in [(-1, 0), (1, 0), (0, -1), (0, 1)] {
            let (row, column) = (cell / 8 + down, cell % 8 + right)
            if row >= 0, row < 8, column >= 0, column < 8 { draw(2, from: row * 8 + column, &random) }
        }
        var other = Int(random.below(UInt64(Buckets.cellCount)))
        for _ in 0..<Buckets.cellCount {
            if found.count >= 8 { break }
            if other != cell { draw(1, from: other, &random) }
            other = (other + 1) % Buckets.cellCount
        }
        return found
    }

    /// Up to 16 members at `depth` that have only reserved slots left.
    func reserved(stripe: Int, depth: Int, random: inout PRNG) -> [Int] {
        Self.sample(16, of: buckets[Buckets.backupKey(stripe: stripe, depth: depth)], &random)
    }

    /// Up to 16 members at `depth` that do not forward `stripe`.
    func leaves(stripe: Int, depth: Int, random: inout PRNG) -> [Int] {
        Self.sample(16, of: buckets[Buckets.leafKey(stripe: stripe, depth: depth)], &random)
    }

    /// Up to 64 members of ``spare``.
    func someSpare(random: inout PRNG) -> [Int] { Self.sample(64, of: spare, &random) }

    private static func sample(_ count: Int, of members: [Int32], _ random: inout PRNG) -> [Int] {
        var found: [Int] = []
        found.reserveCapacity(min(count, members.count))
        sample(count, of: members, into: &found, &random)
        return found
    }

    /// Appends consecutive members, from a random position on.
    private static func sample(
        _ count: Int, of members: [Int32], into found: inout [Int], _ random: inout PRNG
    ) {
        if members.isEmpty { return }
        var position = Int(random.below(UInt64(members.count)))
        for _ in 0..<min(count, members.count) {
            found.append(Int(members[position]))
            position = position + 1 == members.count ? 0 : position + 1
        }
    }
}
