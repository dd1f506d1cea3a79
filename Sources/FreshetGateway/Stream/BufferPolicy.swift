package import FreshetNet

/// What a channel's HTTP buffer keeps beside the newest GOP, and how far it may grow for that.
package struct BufferPolicy: Sendable {
    /// No buffer grows beyond this. That holds a GOP of 8 s at 20 Mbit/s.
    package static let growthLimit = 32 << 20

    /// Pays for the history with which the first HLS player starts; `nil` to keep none.
    package var history: ByteBudget?
    /// Set if many streams share `history`.
    package var historyDemand: HistoryDemand?
    /// Pays for what a long GOP and the history need beyond the buffer's size; `nil` for a fixed size.
    package var growth: ByteBudget?

    /// A policy with these budgets.
    package init(history: ByteBudget? = nil, historyDemand: HistoryDemand? = nil, growth: ByteBudget? = nil) {
        self.history = history
        self.historyDemand = historyDemand
        self.growth = growth
    }
}
