internal import FreshetWire

/// The renditions of one channel, and what their chunks cost in bytes a second.
struct RenditionRates {
    /// Stands in for a rate that is not known yet.
    private static let assumedRate = 250_000

    /// The best first; none for a channel that has only its source.
    var offers: [RenditionOffer] = []
    /// The chunks' share of each offer's rate, which includes padding and tracks that pages do not get.
    private var percents: [Rendition: Int] = [:]

    mutating func note(_ selection: PageSelection) {
        guard let rate = selection.rate,
            let offer = offers.first(where: { $0.rendition == selection.current }),
            offer.kilobits > 0
        else { return }
        percents[offer.rendition] = min(max(rate * 100 / (offer.kilobits * 125), 10), 120)
    }

    /// What a page that has `wanted` a rendition gets when its site has taken `step` steps down.
    func rendition(for wanted: Rendition, atStep step: Int) -> Rendition {
        if offers.isEmpty { return .source }
        let index = offers.firstIndex { $0.rendition == wanted } ?? 0
        return offers[min(max(index, step), offers.count - 1)].rendition
    }

    /// The rate of `selection` at each step.
    func rates(of selection: PageSelection) -> [Int] {
        (0..<max(1, offers.count)).map { step in
            let rendition = rendition(for: selection.wanted, atStep: step)
            let kilobits = offers.first { $0.rendition == rendition }?.kilobits ?? 0
            if rendition == selection.current || kilobits == 0 {
                return max(1, selection.rate ?? Self.assumedRate)
            }
            return kilobits * 125 * percents[rendition, default: 100] / 100
        }
    }
}
