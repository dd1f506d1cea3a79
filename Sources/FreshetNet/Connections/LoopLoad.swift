import FreshetCore

/// Decides from the load of a loop how long it gathers chunks, and whether it has space for more viewers.
struct LoopLoad {
    static let window = Nanoseconds.milliseconds(250)
    /// This is below the delay that a site's budget takes for a queue, and below a page's least margin.
    static let longestInterval = Nanoseconds.milliseconds(100)
    /// The interval changes gradually, so that the pages' buffers can follow.
    private static let intervalStep = Nanoseconds.milliseconds(10)
    /// Few viewers are not what keeps a loop busy, so they are not delayed for it.
    private static let intervalPerViewer = Nanoseconds.microseconds(200)
    /// The shares of the time, in percent, below which batching and overload end, and above which they begin.
    private static let batchingShares: ClosedRange<Int64> = 10...20
    private static let overloadShares: ClosedRange<Int64> = 80...90
    /// A download may take all the time that is left. That harms nobody while connections wait less than this.
    private static let waitLimit = Nanoseconds.milliseconds(25)
    /// Overload begins or ends after so many windows in a row.
    private static let confirmationCount = 4

    /// The least time between two writes to a viewer.
    private(set) var batchInterval = Nanoseconds.zero
    private(set) var isOverloaded = false
    private var start: Instant
    private var busyTime = Nanoseconds.zero
    private var longestWait = Nanoseconds.zero
    /// The last windows that have contradicted `isOverloaded`.
    private var contraryCount = 0

    init(at now: Instant) { start = now }

    /// When ``advance(to:viewerCount:)`` must be called even though the loop is idle.
    var deadline: Instant? { isOverloaded ? start + Self.window : nil }

    /// Established connections have had work for `duration`.
    mutating func noteBusy(for duration: Nanoseconds) { busyTime = busyTime + duration }

    /// A connection has waited `duration` for its turn.
    mutating func noteWait(_ duration: Nanoseconds) { longestWait = max(longestWait, duration) }

    mutating func advance(to now: Instant, viewerCount: Int) {
        guard now - start >= Self.window else { return }
        let share = busyTime.count * 100 / (now - start).count
        let limit = min(Self.longestInterval, Self.intervalPerViewer * Int64(viewerCount))
        if share > Self.batchingShares.upperBound { batchInterval = batchInterval + Self.intervalStep }
        if share < Self.batchingShares.lowerBound { batchInterval = batchInterval - Self.intervalStep }
        batchInterval = max(.zero, min(batchInterval, limit))
        let threshold = isOverloaded ? Self.overloadShares.lowerBound : Self.overloadShares.upperBound
        let isFull = share > threshold && longestWait > Self.waitLimit && batchInterval == limit
        contraryCount = isFull == isOverloaded ? 0 : contraryCount + 1
        if contraryCount == Self.confirmationCount {
            isOverloaded = isFull
            contraryCount = 0
        }
        start = now
        busyTime = .zero
        longestWait = .zero
    }
}
