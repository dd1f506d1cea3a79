import FreshetCore

@testable import FreshetCoordinator

/// A ``SiteBudget`` with pages behind an uplink that their connections share equally. Rates are in percent of the stream.
struct BudgetBench {
    private struct Page {
        let line: Int
        let viewerCount: Int
        var sentByteCount = 0
        var carriedByteCount = 0
        /// The totals at the ends of the messages that have not crossed the uplink.
        var queue: [Int] = []
        var acknowledgements: [(time: Instant, total: Int)] = []
        var stall: Range<Instant>?
    }

    private static let tick = Nanoseconds.milliseconds(100)
    private static let chunkByteCount = 10_000

    var budget = SiteBudget()
    var capacity: Int
    var renditions = [100]
    /// The connections of downloads, each of which takes an equal share.
    var downloadCount = 0
    /// How long a message takes after it has crossed the uplink.
    var delay = Nanoseconds.zero
    private(set) var now = Instant.zero + .seconds(1000)
    /// The pages that have lost a feed, once for each time.
    private(set) var withdrawals: [Int] = []
    private(set) var slowRoots: [Int] = []
    /// The pages that have been sent padding, once for each series.
    private(set) var probed: [Int] = []
    private(set) var hasBeenFull = false
    private var pages: [Page] = []

    init(capacity: Int) { self.capacity = capacity }

    var granted: [Int] { budget.table.feeds.keys.sorted() }

    /// Adds `count` pages, which are numbered from 0.
    mutating func add(_ count: Int, line: Int = 1_000_000, viewerCount: Int = 1) {
        pages += Array(repeating: Page(line: line, viewerCount: viewerCount), count: count)
    }

    /// TCP repairs losses on the connection of `page`, `after` some time. Its line carries as much as before, but the
    /// page gets only one message shortly before the end, and then all the others at once.
    mutating func stall(_ page: Int, after: Nanoseconds, for duration: Nanoseconds) {
        pages[page].stall = now + after..<now + after + duration
    }

    mutating func pass(seconds: Int) {
        for _ in 0..<seconds * 10 {
            now = now + Self.tick
            decide()
            for page in granted {
                let limit = budget.grant(of: page, isContinuing: false, at: now)?.byteLimit ?? .max
                if pages[page].sentByteCount < limit {
                    send(renditions[budget.step.count] * Self.chunkByteCount / 100, to: page)
                }
            }
            transmit()
        }
    }

    private mutating func decide() {
        let rates = renditions.map { $0 * Self.chunkByteCount / 10 }
        let demands = pages.enumerated().map {
            FeedDemand(
                page: $0, reason: .noParent, viewerCount: $1.viewerCount, rates: rates,
                measuredRate: rates[budget.step.count])
        }
        let former = granted
        let actions = budget.update(demands, at: now)
        withdrawals += former.filter { budget.table.feeds[$0] == nil }
        if let root = actions.slowRoot { slowRoots.append(root) }
        for (page, byteCount) in actions.padding {
            if probed.last != page { probed.append(page) }
            send(byteCount, to: page)
        }
        hasBeenFull = hasBeenFull || budget.state == .full
    }

    private mutating func send(_ byteCount: Int, to page: Int) {
        pages[page].sentByteCount += byteCount
        pages[page].queue.append(pages[page].sentByteCount)
        budget.table.noteSent(byteCount, total: pages[page].sentByteCount, dueAt: now, to: page, at: now)
    }

    private mutating func transmit() {
        let wanted = pages.map {
            min($0.sentByteCount - $0.carriedByteCount, $0.line * Self.chunkByteCount / 100)
        }
        var left = capacity * Self.chunkByteCount / 100
        for (index, page) in pages.indices.sorted(by: { wanted[$0] < wanted[$1] }).enumerated() {
            let byteCount = min(wanted[page], left / (pages.count - index + downloadCount))
            left -= byteCount
            pages[page].carriedByteCount += byteCount
            while let total = pages[page].queue.first, total <= pages[page].carriedByteCount {
                pages[page].queue.removeFirst()
                pages[page].acknowledgements.append((now + delay, total))
            }
            acknowledge(page)
        }
    }

    private mutating func acknowledge(_ page: Int) {
        var count = pages[page].acknowledgements.count { $0.time <= now }
        if let stall = pages[page].stall, stall.contains(now) {
            count = min(count, now + Self.tick * 2 == stall.upperBound ? 1 : 0)
        }
        for _ in 0..<count {
            budget.noteReceived(pages[page].acknowledgements.removeFirst().total, by: page, at: now)
        }
    }
}
