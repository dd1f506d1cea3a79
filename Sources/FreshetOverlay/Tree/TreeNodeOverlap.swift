import FreshetCore
import FreshetWire

/// Make before break at a parent that is full: a child comes before the one whose place it takes has gone, within the
/// bounds of ``ChildPlaces``, whatever the coordinator says meanwhile.
extension TreeNode {
    /// Where `count` places are missing, children that are gone make room: a dead one would have its place for seconds yet.
    mutating func dismissGone(_ count: Int, except kept: Int?) {
        var left = count
        for link in links.indices where left > 0 && link != kept {
            guard let down = links[link]?.down, down.isGone else { continue }
            left -= down.stripes.count
            stopSending(down.stripes, to: link)
        }
    }

    /// True when `count` more than there are places for may come at once: as many are about to go, by the
    /// coordinator's word. They keep what they have until they say that they have it from elsewhere, but not for long.
    mutating func overlap(_ count: Int, except kept: Int?) -> Bool {
        if count > ChildPlaces.overlap(of: slotLimit) { return false }
        // Who is refused starts nobody's time: that would prolong an overlap that is there already.
        guard links.indices.reduce(0, { $1 == kept ? $0 : $0 + leavingCount($1) }) >= count else {
            return false
        }
        var left = count
        for link in links.indices where left > 0 && link != kept && leavingCount(link) > 0 {
            left -= leavingCount(link)
            if links[link]?.down?.stopDeadline == nil {
                links[link]?.down?.stopDeadline = now + ChildPlaces.overlapSpan
                linkDeadline = earliest(linkDeadline, now + ChildPlaces.overlapSpan)
            }
        }
        return true
    }

    /// Stripes that the child on `link` is still sent and is to have from elsewhere.
    private func leavingCount(_ link: Int) -> Int {
        guard let down = links[link]?.down else { return 0 }
        return down.leaving.intersection(down.stripes).count
    }

    /// Who should have gone by now goes, if its place is needed.
    mutating func endOverlap(_ link: Int) {
        guard let down = links[link]?.down, let deadline = down.stopDeadline else { return }
        if deadline > now {
            linkDeadline = earliest(linkDeadline, deadline)
            return
        }
        links[link]?.down?.stopDeadline = nil
        if childCount > slotLimit { stopSending(down.leaving, to: link) }
        if childCount > slotLimit { recallBorrowed() }
    }

    /// Notes that `added` go to the child on `link` before there are places for them, if that is so.
    mutating func noteBorrowed(_ added: StripeSet, by link: Int) {
        guard childCount + added.count > slotLimit else { return }
        if childCount <= slotLimit {
            // All who came early before have had their places since.
            for other in links.indices { links[other]?.down?.borrowed = [] }
        }
        links[link]?.down?.borrowed.formUnion(added)
    }

    /// The coordinator may take its word back, and then nobody goes. The uplink is no wider for that: who came early is
    /// sent to its backups.
    private mutating func recallBorrowed() {
        dismissGone(lastingExcess, except: nil)
        for link in links.indices {
            guard let down = links[link]?.down, let address = links[link]?.address else { continue }
            let borrowed = down.borrowed.intersection(down.stripes)
            guard !borrowed.isEmpty, lastingExcess > 0 else { continue }
            send(.handover(token: down.token, stripes: borrowed, milliseconds: 0), to: address)
            stopSending(borrowed, to: link)
        }
    }

    /// Stripes that will be sent beyond the limit even when all have gone whose time is running.
    private var lastingExcess: Int {
        var excess = childCount - slotLimit
        for link in links.indices where links[link]?.down?.stopDeadline != nil {
            excess -= leavingCount(link)
        }
        return excess
    }
}
