internal import FreshetCore
internal import FreshetMedia
internal import Synchronization

/// The bit rate of all streams that share a budget for their HLS history.
///
/// With less than half of its history, a first HLS player waits nearly as long as with none. So while the demand is that
/// high, the budget is left to the streams that have had such a viewer.
package final class HistoryDemand: Sendable {
    /// One stream's part, which is withdrawn with it.
    final class Share {
        private let demand: HistoryDemand
        private var kilobits = 0

        init(of demand: HistoryDemand) { self.demand = demand }

        deinit { update(kilobits: 0) }

        func update(kilobits next: Int) {
            demand.kilobits.add(next - kilobits, ordering: .relaxed)
            kilobits = next
        }
    }

    private let kilobits = Atomic(0)
    private let kilobitLimit: Int

    /// No demand yet, for a budget of `byteCount` bytes.
    package init(budget byteCount: Int) {
        let halfMilliseconds = Int(FrameRing.history.count) / 2_000_000
        kilobitLimit = byteCount * 8 / halfMilliseconds
    }

    /// True when the budget holds less than half of each stream's history.
    var isHigh: Bool { kilobits.load(ordering: .relaxed) > kilobitLimit }
}
