import FreshetCore
import FreshetWire

/// Finds out whose link is too slow, and takes it out of other members' paths.
///
/// A member that loses packets below a parent that does not has a slow downlink, or that parent has a slow uplink. The
/// parent is blamed when it says that its uplink is full, or when all of several children that were well lose packets.
/// Otherwise the member loses its children and is tried below one other parent.
extension Coordinator {
    /// A parent that is congested too has said so within this time.
    private static let reviewDelay = Nanoseconds.milliseconds(1_200)
    private static let reviewInterval = Nanoseconds.milliseconds(500)
    /// A child's bad report counts against its parent for so long.
    private static let evidenceSpan = Nanoseconds.seconds(5)
    /// After the cause is removed, the members below it still report congestion for so long.
    private static let recoverySpan = Nanoseconds.seconds(5)
    /// A member that recovers so soon after a move has recovered because of it.
    private static let reliefSpan = Nanoseconds.seconds(15)
    /// An uplink is tried again after so long, and after twice as long each further time.
    private static let uplinkPenalty = Nanoseconds.seconds(60)

    // MARK: Reports

    /// Notes what a report of `member` says of congestion.
    mutating func noteCongestion(_ member: Int, _ report: ReportMessage) {
        if let limit = records[member].health.uplinkLimit, limit.until <= now {
            records[member].health.uplinkLimit = nil
            renewSlots(member)
        }
        if member == source { return }
        let poor = report.places.filter {
            Int($0.stripe) < forest.stripeCount
                && Int($0.receivedPerMille) < configuration.receiveThresholdPerMille
        }
        let wasCongested = records[member].health.isCongested
        records[member].health.note(report, poorPlaces: poor, now: now)
        let health = records[member].health
        if wasCongested, !health.isCongested { noteRecovery(member) }
        for place in poor where health.isCongested || health.poorReportCount >= 2 {
            guard let parent = indexOfMember[place.parent], parent != member, health.excusedUntil <= now
            else { continue }
            records[parent].health.noteSufferer(
                .init(member: records[member].id, place: place, at: now), since: now - Self.evidenceSpan)
        }
        guard health.isCongested || health.isUplinkFull else { return }
        congestionSuspects.insert(records[member].id)
        congestionDeadline = congestionDeadline ?? now + Self.reviewInterval
    }

    /// `member` is well again. If that came by a move, its former parent may be the cause: two such cases limit it.
    private mutating func noteRecovery(_ member: Int) {
        records[member].health.isWithdrawn = false
        renewSlots(member)
        guard let move = records[member].health.trialMove.take(), now - move.at <= Self.reliefSpan,
            let parent = indexOfMember[move.from]
        else { return }
        let last = records[parent].health.relieved
        records[parent].health.relieved = (records[member].id, now)
        guard let last, last.member != records[member].id, now - last.at <= Self.uplinkPenalty else { return }
        limitUplink(parent, to: Int(records[parent].childCount))
    }

    // MARK: Verdicts

    /// Looks at every member that has reported congestion or a full uplink.
    mutating func reviewCongestion() {
        guard let due = congestionDeadline, due <= now else { return }
        for id in congestionSuspects.sorted() {
            guard let member = indexOfMember[id],
                records[member].health.isCongested || records[member].health.isUplinkFull
            else {
                congestionSuspects.remove(id)
                continue
            }
            guard !hasEnded, settledAt == nil else { continue }
            if records[member].health.isCongested { review(member) } else { _ = blameUplink(of: member) }
        }
        congestionDeadline = congestionSuspects.isEmpty ? nil : now + Self.reviewInterval
    }

    private mutating func review(_ member: Int) {
        let health = records[member].health
        guard health.isAvoided, now - health.congestedSince >= Self.reviewDelay else { return }
        var places: [(stripe: Int, parent: Int)] = []
        for place in health.poorPlaces {
            // What the parent does not get either is settled further up.
            guard let parent = indexOfMember[place.parent], records[parent].health.isWell else { continue }
            if blameUplink(of: parent) { return }
            places.append((Int(place.stripe), parent))
        }
        if places.isEmpty || health.isWithdrawn { return }
        records[member].health.isWithdrawn = true
        shedChildren(of: member)
        for (stripe, parent) in places where (forest.parent(member, stripe) ?? parent) == parent {
            guard move(member, stripe, Search(stripe: stripe, excluded: [parent])) else { continue }
            records[member].health.trialMove = (records[parent].id, now)
        }
    }

    /// Limits `parent` to the children that its uplink has carried, if the uplink is why they lose packets.
    private mutating func blameUplink(of parent: Int) -> Bool {
        guard records[parent].health.isWell else { return false }
        let sufferers = records[parent].health.sufferers.filter { now - $0.at <= Self.evidenceSpan }
        var (wellCount, carriedPerMille) = (0, 0)
        for sufferer in sufferers {
            let stripe = Int(sufferer.place.stripe)
            // A child for which no other place was found is still served here.
            guard let child = indexOfMember[sufferer.member],
                (forest.parent(child, stripe) ?? parent) == parent
            else { continue }
            adopt(child, stripe, by: parent)
            carriedPerMille += Int(sufferer.place.receivedPerMille)
        }
        var starvedCount = 0
        for stripe in 0..<forest.stripeCount {
            for child in forest.children(parent, stripe) {
                if isHungry(child, stripe) {
                    starvedCount += 1
                } else if !records[child].health.poorPlaces.contains(where: { Int($0.stripe) == stripe }) {
                    wellCount += 1
                }
            }
        }
        let witnesses = Set(sufferers.compactMap { indexOfMember[$0.member] }).count {
            records[$0].health.wasWell
        }
        let isFull = records[parent].health.isUplinkFull && carriedPerMille + starvedCount > 0
        guard isFull || witnesses >= 2 && wellCount == 0 else { return false }
        let fitting = wellCount + carriedPerMille * 9 / 10_000
        limitUplink(parent, to: max(0, min(fitting, Int(records[parent].childCount) - 1)))
        return true
    }

    /// `member` has at most `slots` children for a while. The source keeps one whole stream.
    private mutating func limitUplink(_ member: Int, to slots: Int) {
        let penalty = Self.uplinkPenalty * Int64(1 << min(records[member].health.uplinkLimitCount, 5))
        if records[member].health.uplinkLimit == nil { records[member].health.uplinkLimitCount += 1 }
        records[member].health.uplinkLimit = (
            max(slots, member == source ? forest.stripeCount : 0), now + penalty
        )
        records[member].health.sufferers = []
        records[member].health.isUplinkFull = false
        shedChildren(of: member)
    }

    // MARK: Moves

    /// Moves the children that `member` has no slots for any more.
    private mutating func shedChildren(of member: Int) {
        for stripe in 0..<forest.stripeCount {
            for below in forest.branch(of: member, stripe).dropFirst() { excuse(below) }
        }
        refresh(member)
        guard records[member].health.slotCeiling == 0 else { return renewSlots(member) }
        var successions: [(stripe: Int, successor: Int, above: Int, siblings: [Int])] = []
        for stripe in 0..<forest.stripeCount {
            let elsewhere = Search(stripe: stripe, avoided: [member])
            let left = forest.children(member, stripe).filter { !move($0, stripe, elsewhere) }
            // Nobody outside this branch has a slot: the child with the most takes the member's place.
            guard let above = forest.parent(member, stripe),
                let successor = left.filter({ isOfferable($0) && canReach(above, from: $0) })
                    .max(by: { records[$0].openCount < records[$1].openCount })
            else { continue }
            for index in left + [member] { setParent(index, stripe, to: nil) }
            setParent(successor, stripe, to: above)
            successions.append((stripe, successor, above, left.filter { $0 != successor }))
        }
        renewSlots(member)
        for (stripe, successor, above, siblings) in successions {
            // The others are told when the successor is there: the member last, since it is its parent until then.
            for other in siblings + [member] where place(other, stripe, excluding: []) {
                guard let next = forest.parent(other, stripe) else { continue }
                var step = PendingExchange(
                    member: records[successor].id, other: records[other].id, above: records[above].id,
                    former: records[member].id, next: records[next].id, stripe: stripe, children: [])
                step.haveChildrenMoved = other != member
                follow(step)
            }
            release(member, from: above)
            finishMove(successor, stripe)
            tally.successionCount += 1
        }
        for holder in Set(records[member].promisedTo).sorted() { replaceBackup(member, of: Int(holder)) }
    }

    /// The congestion that `member` reports had a cause above it, which is gone.
    private mutating func excuse(_ member: Int) {
        records[member].health.excusedUntil = now + Self.recoverySpan
        records[member].health.isAvoided = false
        records[member].health.sufferers = []
        if records[member].health.isWithdrawn {
            records[member].health.isWithdrawn = false
            renewSlots(member)
        }
        refresh(member)
    }

    /// Gives `member` and its branch the best parent that `search` finds; false when there is none.
    private mutating func move(_ member: Int, _ stripe: Int, _ search: Search) -> Bool {
        var search = search
        search.height = forest.height(of: member, stripe)
        guard let parent = bestParent(for: member, search) else { return false }
        tally.regraftCount += 1
        setParent(member, stripe, to: parent)
        finishMove(member, stripe)
        return true
    }
}
