package import FreshetCore
internal import FreshetWire

/// The trees of one stream's renditions at a coordinator, and what their members are told of each other.
package struct RenditionLadder {
    /// How often ``update(_:now:)`` is due.
    package static let interval = Nanoseconds.milliseconds(250)
    /// A new list goes to every member, so one that differs only in rates is sent seldom.
    private static let rateInterval = Nanoseconds.seconds(10)

    private var means: [Rendition: Int] = [:]
    private var offers: [RenditionOffer] = []
    private var rateDeadline = Instant.zero

    /// A ladder of which nobody has been told.
    package init() {}

    /// Tells the members of `trees`, which are all of one stream, which renditions are being sent.
    package mutating func update(_ trees: [CoordinatedStream], now: Instant) {
        var current: [RenditionOffer] = []
        let isFlowing = trees.contains { $0.rendition == .source && !$0.coordinator.isSilent }
        for tree in trees where tree.coordinator.hasLiveSource && !(isFlowing && tree.coordinator.isSilent) {
            let sample = Int(tree.coordinator.streamKilobits)
            let mean = means[tree.rendition].flatMap { $0 > 0 ? $0 + (sample - $0) / 16 : nil } ?? sample
            current.append(RenditionOffer(tree.rendition, kilobits: mean))
        }
        current.sort { $0.rendition > $1.rendition }
        means = Dictionary(current.map { ($0.rendition, $0.kilobits) }) { $1 }
        // Scaled copies outlast their source by a moment, in which nobody should change to them.
        if current.first?.rendition != .source { current = [] }
        if isNews(current, now: now) {
            (offers, rateDeadline) = (current, now + RenditionLadder.rateInterval)
        }
        let scaledSites = Set(
            trees.filter { $0.rendition != .source }.flatMap { SiteRenditions.sites(of: $0.coordinator.tree) }
        )
        for tree in trees {
            tree.coordinator.tree.sites.withScaledCopy = scaledSites
            tree.coordinator.offer(tree.rendition == .source && offers.count == 1 ? [] : offers, now: now)
            guard let next = offers.last(where: { $0.rendition > tree.rendition }),
                let higher = trees.first(where: { $0.rendition == next.rendition })
            else { continue }
            SiteRenditions.update(&tree.coordinator.tree, below: higher.coordinator.tree)
        }
    }

    private func isNews(_ current: [RenditionOffer], now: Instant) -> Bool {
        current.map(\.rendition) != offers.map(\.rendition)
            || zip(current, offers).contains { new, old in
                abs(new.kilobits - old.kilobits) * 8 > old.kilobits
                    && (old.kilobits == 0 || now >= rateDeadline)
            }
    }
}
