internal import FreshetCore

/// What the gateway has learned of a site's uplink. Rates are in bytes a second.
struct UplinkEstimate {
    /// While pages wait, feeds may use so much of the capacity. The rest drains the queue after a keyframe or a probe.
    static let usablePercent = 85
    /// A capacity that has held nobody back for so long is forgotten.
    private static let lifetime = Nanoseconds.seconds(120)

    /// The most that the uplink has delivered since it was last congested; `nil` while it has not been.
    private(set) var capacity: Int?
    /// The highest rate of a burst in that time.
    private(set) var burstRate = 0
    private var expiry = Instant.zero

    /// What feeds may use, when all pages together `need` so much at least.
    func ceiling(for need: Int) -> Int? {
        capacity.map { max($0 * Self.usablePercent / 100, need <= $0 ? need : 0) }
    }

    mutating func noteBurst(rate: Int) { burstRate = max(burstRate, rate) }

    /// The uplink is congested, and carries `capacity`.
    mutating func noteCongestion(capacity: Int, at now: Instant) {
        self.capacity = capacity
        burstRate = 0
        expiry = now + Self.lifetime
    }

    /// Follows what the pages of `table` receive. The capacity is kept while it `holdsBack` a page.
    mutating func update(_ table: FeedTable, holdsBack: Bool, at now: Instant) {
        if holdsBack { expiry = now + Self.lifetime }
        capacity = capacity.flatMap { now < expiry ? max($0, table.deliveryRate(at: now)) : nil }
    }
}
