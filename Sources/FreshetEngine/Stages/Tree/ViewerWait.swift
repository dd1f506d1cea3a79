internal import FreshetCore

/// Decides what a tree's source does with its packets until enough viewers have joined.
struct ViewerWait {
    enum Action { case hold, skip, start }

    /// How often the viewers are counted.
    private static let countInterval = Nanoseconds.milliseconds(50)
    /// A received stream cannot pause. Held for longer, it would begin late, and have a gap where its socket overflowed.
    private static let holdTimeout = Nanoseconds.seconds(2)

    /// When to judge the held packets again.
    private(set) var deadline: Instant?
    private let wantedCount: Int
    private var holdDeadline: Instant?
    private var isSkipping = false

    /// A wait for so many viewers; `nil` for none.
    init?(for wantedCount: Int) {
        if wantedCount == 0 { return nil }
        self.wantedCount = wantedCount
    }

    /// What becomes of the packets that wait now.
    mutating func judge(viewerCount: Int, context: inout StageContext) -> Action {
        deadline = nil
        if viewerCount >= wantedCount { return .start }
        let end = holdDeadline ?? context.now + ViewerWait.holdTimeout
        holdDeadline = end
        guard context.shared.isReceivedLive, context.now >= end else {
            deadline = context.now + ViewerWait.countInterval
            return .hold
        }
        if !exchange(&isSkipping, with: true) {
            context.report(
                .notice("a received stream cannot wait, so the tree skips it until its viewers have joined"))
        }
        return .skip
    }
}
