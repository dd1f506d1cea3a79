/// Which part of a channel's recording one viewer may see. Times are in Unix milliseconds.
package struct RewindView: Hashable, Sendable {
    /// The view of the API's token.
    package static let everything = RewindView(openSince: 0, closedSince: 0)
    /// No recording has a later time, so times can be counted in nanoseconds.
    package static let latestTime: Int64 = 9_000_000_000_000

    /// The earliest time of what was recorded while the channel was open, and while it was closed.
    private let openSince: Int64
    private let closedSince: Int64

    /// A view from these times on. With `nil`, it has nothing of that kind.
    package init(openSince: Int64?, closedSince: Int64?) {
        self.openSince = openSince ?? .max
        self.closedSince = closedSince ?? .max
    }

    /// True when it has nothing, whatever was recorded.
    package var isEmpty: Bool { min(openSince, closedSince) == .max }

    /// The same view without what lies before `time`.
    package func starting(at time: Int64) -> RewindView {
        RewindView(openSince: max(openSince, time), closedSince: max(closedSince, time))
    }

    /// The earliest time of what was recorded with that protection; `Int64.max` if it has none of that.
    package func since(isOpen: Bool) -> Int64 { isOpen ? openSince : closedSince }

    func allows(_ entry: SidecarEntry) -> Bool { entry.start >= since(isOpen: entry.flags.contains(.open)) }
}
