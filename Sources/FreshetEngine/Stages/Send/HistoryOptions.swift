internal import FreshetCore
internal import FreshetOverlay

/// What a sender keeps for retransmission.
struct HistoryOptions {
    /// How long; zero: nothing is kept, and no request heard.
    var duration: Nanoseconds
    /// Repair bytes per hundred bytes of media, at most.
    var budgetPercent: Int

    /// A sender's retransmission; `nil` if nothing is kept.
    var repair: SenderConfiguration.Repair? {
        duration > .zero ? .init(history: duration, budgetPercent: budgetPercent) : nil
    }

    static let parameters = [
        StageParameter(
            "history", .duration, default: "1s",
            "how long packets are kept for retransmission; 0: none are kept"),
        StageParameter(
            "repair-budget", .integer(0...1000), default: "100",
            "the most retransmitted bytes per hundred bytes of media"),
    ]

    /// As `arguments` say; what is kept at all is kept for as long as receivers wait for it, their `latency`.
    init(_ arguments: StageArguments, latency: Nanoseconds? = nil) {
        let given = arguments.duration("history") ?? .zero
        duration = given == .zero ? .zero : max(given, latency ?? .zero)
        budgetPercent = arguments.integer("repair-budget") ?? 0
    }
}
