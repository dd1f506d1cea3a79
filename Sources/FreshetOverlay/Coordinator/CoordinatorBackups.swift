import FreshetCore
import FreshetWire

/// Warm backups: where a member goes by itself when its parent fails. Who has a branch below it needs one near the source,
/// where every place is taken sooner or later: so each relay there keeps one place in eight for those.
extension Coordinator {
    /// One place in so many is kept for backups, promised or not…
    private static let placesPerKept: Int32 = 8
    /// …and no more than so many.
    private static let keptLimit: Int32 = 8
    /// So many members with kept places are looked at, at each depth.
    private static let keptLookCount = 16

    /// Places that `member` may still give away for good.
    func freePlaces(_ member: Int) -> Int32 {
        let kept = max(keptPlaces(member), placesPromised(by: member, more: 0))
        return records[member].openCount - kept
    }

    /// Places that `member` has for others than those whose backup it is, if it takes its promises back.
    func unkeptPlaces(_ member: Int) -> Int32 {
        records[member].openCount - keptPlaces(member)
    }

    /// True when `member` can be one more member's backup.
    func mayPromise(_ member: Int) -> Bool {
        records[member].openCount >= placesPromised(by: member, more: 1)
    }

    /// The source keeps none: it cannot be the backup of those that it is the parent of. A standby keeps all: it is there
    /// for nothing else.
    private func keptPlaces(_ member: Int) -> Int32 {
        if member == source { return 0 }
        if records[member].role == .standby { return records[member].slotLimit }
        return min(Coordinator.keptLimit, records[member].slotLimit / Coordinator.placesPerKept)
    }

    private func placesPromised(by member: Int, more: Int32) -> Int32 {
        let perPlace = Int32(configuration.promisesPerPlace)
        return (records[member].promisedCount + more + perPlace - 1) / perPlace
    }

    /// True when `member` has a place that its parent keeps for backups.
    func isOnKeptPlace(_ member: Int, _ stripe: Int) -> Bool {
        guard let parent = forest.parent(member, stripe) else { return false }
        return unkeptPlaces(parent) < 0
    }

    /// Chooses the warm backups of `member` on `stripe`, outside its primary's branch, and reserves their places.
    mutating func chooseBackups(_ member: Int, _ stripe: Int) {
        releaseBackups(member, stripe)
        promise(findBackups(for: member, stripe), to: member, stripe)
    }

    /// `member` has come below others, with all below it: those above whose backups are too far from the source for so many
    /// levels get others in a moment.
    mutating func noteGrowth(above member: Int, _ stripe: Int) {
        guard forest.isAttached(member, stripe) else { return }
        let reached = Int(forest[member, stripe].depth) + forest.height(of: member, stripe)
        let usual = usualDepth
        var current = forest.parent(member, stripe)
        for _ in 0..<AncestorPath.countLimit {
            guard let index = current, index != source else { return }
            let place = forest[index, stripe]
            if !records[index].isOutgrown,
                deepestBackup(of: place, stripe) + reached - Int(place.depth) > usual
            {
                records[index].isOutgrown = true
                outgrown.append(records[index].id)
            }
            current = forest.parent(index, stripe)
        }
    }

    private func deepestBackup(of place: Place, _ stripe: Int) -> Int {
        let first = place.backup0 < 0 ? 0 : forest[Int(place.backup0), stripe].depth
        let second = place.backup1 < 0 ? 0 : forest[Int(place.backup1), stripe].depth
        return Int(max(first, second))
    }

    /// So many members at most get new backups at once because their branches have grown.
    private static let outgrownLimit = 128

    /// Gives new backups to those that ``noteGrowth(above:_:)`` has found.
    mutating func renewOutgrown() {
        let due = outgrown.prefix(Coordinator.outgrownLimit)
        outgrown.removeFirst(due.count)
        for id in due {
            guard let member = indexOfMember[id] else { continue }
            records[member].isOutgrown = false
            renewBackups(member)
        }
    }

    /// Looks for backups again where `member` has none, since nobody was there, or where the branch below it has grown
    /// since: it gets others that are near enough to the source for that, if there are any.
    mutating func renewBackups(_ member: Int) {
        var changed = StripeSet()
        for stripe in 0..<forest.stripeCount {
            let former = backups(of: member, stripe)
            let deepest = former.isEmpty ? Int.max : self.deepest(of: former, stripe)
            guard former.isEmpty || isTooFar(deepest, for: member, stripe) else { continue }
            releaseBackups(member, stripe)
            let found = findBackups(for: member, stripe)
            let isBetter =
                !found.isEmpty && found.count >= former.count && self.deepest(of: found, stripe) < deepest
            promise(isBetter ? found : former, to: member, stripe)
            if isBetter { changed.insert(StripeSet(stripe)) }
        }
        if !changed.isEmpty { tell(member, changed, isRegraft: true) }
    }

    /// True when the branch below `member` would reach farther than it may, were it below somebody at `depth`.
    private func isTooFar(_ depth: Int, for member: Int, _ stripe: Int) -> Bool {
        forest[member, stripe].firstChild >= 0 && depth > usualDepth - forest.height(of: member, stripe)
    }

    private func backups(of member: Int, _ stripe: Int) -> [Int] {
        [forest[member, stripe].backup0, forest[member, stripe].backup1].filter { $0 >= 0 }.map { Int($0) }
    }

    private func deepest(of members: [Int], _ stripe: Int) -> Int {
        members.map { Int(forest[$0, stripe].depth) }.max() ?? 0
    }

    private mutating func findBackups(for member: Int, _ stripe: Int) -> [Int] {
        guard let parent = forest.parent(member, stripe) else { return [] }
        // The member comes with all that is below it: a backup that is deep already would make the tree too deep.
        var search = Search(stripe: stripe, height: forest.height(of: member, stripe))
        if parent == source { search.excluded = [parent] } else { search.avoided = [parent] }
        var found: [Int] = []
        for slot in 0..<min(2, configuration.backupCount) {
            guard let backup = backup(for: member, search, isFirst: slot == 0, below: parent) else { break }
            found.append(backup)
            search.excluded.append(backup)
        }
        return found
    }

    mutating func promise(_ backups: [Int], to member: Int, _ stripe: Int) {
        forest[member, stripe].backup0 = backups.isEmpty ? -1 : Int32(backups[0])
        forest[member, stripe].backup1 = backups.count < 2 ? -1 : Int32(backups[1])
        for backup in backups {
            records[backup].promisedTo.append(Int32(member))
            refresh(backup)
        }
    }

    private mutating func backup(for member: Int, _ search: Search, isFirst: Bool, below parent: Int) -> Int?
    {
        if isFirst, let standby = standby(for: member, search, below: parent) { return standby }
        guard search.height > 0 else { return bestParent(for: member, search) }
        var fitting = search
        fitting.depthBelow = max(0, usualDepth - search.height)
        if let backup = bestParent(for: member, fitting) ?? keptPlace(for: member, search) { return backup }
        if let backup = bestParent(for: member, search) { return backup }
        fitting = search
        fitting.height = 0
        return bestParent(for: member, fitting)
    }

    /// A standby is there for the children of primaries.
    private func standby(for member: Int, _ search: Search, below parent: Int) -> Int? {
        guard let source, forest.parent(parent, search.stripe) == source || parent == source else {
            return nil
        }
        var search = search
        search.isForBackup = true
        return standbys.first {
            $0 != member && !search.excluded.contains($0) && $0 != parent && canTake($0, search)
                && canReach($0, from: member) && !forest.isAtOrAbove(member, of: $0, search.stripe)
        }
    }

    /// Somebody that keeps a place for a branch as high as that below `member`: as far from the source as it may be, since
    /// higher branches want those nearer. A level more than usual is nothing: a successor soon takes the branches back.
    private mutating func keptPlace(for member: Int, _ search: Search) -> Int? {
        var search = search
        search.isForBackup = true
        for depth in (1..<max(2, usualDepth - search.height + 1)).reversed() {
            var found: [Int] = []
            let key = Buckets.backupKey(stripe: search.stripe, depth: depth)
            sample(key, Coordinator.keptLookCount, into: &found)
            let fitting = found.filter {
                canTake($0, search) && isAllowed($0, for: member, search)
                    && !isBackup($0, ofSiblingOf: member, search.stripe)
            }
            let scores = fitting.map { score($0, for: member, search.stripe) }
            if let best = scores.indices.min(by: { scores[$0] < scores[$1] }) { return fitting[best] }
        }
        return nil
    }

    /// The children of one relay lose it at the same time, and cannot share a place.
    private func isBackup(_ candidate: Int, ofSiblingOf member: Int, _ stripe: Int) -> Bool {
        guard let parent = forest.parent(member, stripe), parent != source else { return false }
        return records[candidate].promisedTo.contains { forest.parent(Int($0), stripe) == parent }
    }

    mutating func releaseBackups(_ member: Int, _ stripe: Int) {
        for backup in backups(of: member, stripe) {
            if let place = records[backup].promisedTo.lastIndex(of: Int32(member)) {
                records[backup].promisedTo.remove(at: place)
            }
            refresh(backup)
        }
        forest[member, stripe].backup0 = -1
        forest[member, stripe].backup1 = -1
    }
}
