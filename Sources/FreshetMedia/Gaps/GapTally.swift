import Synchronization

/// How many gaps a recording has, and the latest of them. Pauses do not count.
package struct GapTally: Sendable, Equatable {
    private static let recentLimit = 20

    package private(set) var count = 0
    /// Their lengths together, in milliseconds.
    package private(set) var missing: Int64 = 0
    /// The newest is last.
    package private(set) var recent: [RecordingGap] = []

    /// That of a recording without gaps.
    package init() {}

    /// Adds `gap`, which may have grown out of a `former` one.
    mutating func add(_ gap: RecordingGap, replacing former: RecordingGap? = nil) {
        guard gap.isLoss else { return }
        if let former, former.isLoss {
            count -= 1
            missing -= former.length
            if let index = recent.lastIndex(of: former) { recent.remove(at: index) }
        }
        count += 1
        missing += gap.length
        recent = recent.suffix(GapTally.recentLimit - 1) + [gap]
    }

    /// The sentence on the recording `name`. Only one without a gap is called whole.
    func verdict(on name: String, namesLast: Bool) -> String {
        guard count > 0 else { return "\(name) is whole" }
        let amount = missing > 0 ? ", \(RecordingGap.lengthText(missing)) missing" : ""
        let last = recent.last.flatMap {
            namesLast ? "; \(count == 1 ? "" : "the last ")\($0.summary())" : nil
        }
        return "\(name) is incomplete: \(count) \(count == 1 ? "gap" : "gaps")\(amount)\(last ?? "")"
    }
}

/// The gaps of a channel's recordings since the service started, across the channel's restarts.
package final class GapHistory: Sendable {
    private let state = Mutex((tally: GapTally(), ends: [String: Int64]()))

    /// That of a channel that has not recorded.
    package init() {}

    /// The gaps so far.
    package var tally: GapTally { state.withLock { $0.tally } }

    func add(_ gap: RecordingGap, replacing former: RecordingGap? = nil) {
        state.withLock { $0.tally.add(gap, replacing: former) }
    }

    /// The Unix milliseconds at which the last complete file of the recording `name` ends.
    subscript(endOf name: String) -> Int64? {
        get { state.withLock { $0.ends[name] } }
        set { state.withLock { $0.ends[name] = newValue } }
    }
}
