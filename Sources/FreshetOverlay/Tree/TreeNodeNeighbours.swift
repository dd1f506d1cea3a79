public import FreshetCore
public import FreshetWire

/// What the edge asks about neighbours: whose packets count, whom to ask for what is missing, who is still there.
extension TreeNode {
    /// True when `link` leads to a parent, a candidate or a warm backup, whose packets are taken; those of children are
    /// not.
    public func isAbove(_ link: Int) -> Bool {
        guard links.indices.contains(link), let up = links[link]?.up else { return false }
        return up.phase != .greeting
    }

    /// True when `link` leads to a child, fed or warm: it may ask for what it misses.
    public func isBelow(_ link: Int) -> Bool {
        links.indices.contains(link) && links[link]?.down != nil
    }

    /// Whom to ask for what is missing on `stripe`: with `detour` 0 its parent, from 1 on its warm backups by turns; `nil`
    /// when nobody is there to ask.
    public func repairLink(stripe: Int, detour: Int) -> Int? {
        guard stripes.indices.contains(stripe) else { return nil }
        let parent = stripes[stripe].parent
        let candidate = stripes[stripe].candidate
        let first = stripes[stripe].isStarving && candidate >= 0 ? candidate : parent
        if detour == 0, first >= 0 { return first }
        let backups = stripes[stripe].backups
        for step in backups.indices {
            let backup = backups[(max(detour - 1, 0) + step) % backups.count]
            if backup != first, links[backup]?.up?.phase == .open { return backup }
        }
        return first >= 0 ? first : nil
    }

    /// True when somebody has said that the stream is over.
    public var isEnding: Bool { finalSequence != nil || announcedEnd != nil }

    /// True when the end of the stream was said as often as it is.
    public var hasSaidGoodbye: Bool { finalSequence != nil && goodbyesLeft <= 0 && goodbyes.isEmpty }

    /// The ticket by which `stripe` comes; `nil` while it does not.
    public func ticketInUse(for stripe: Int) -> Ticket? {
        guard stripes.indices.contains(stripe), stripes[stripe].parent >= 0 else { return nil }
        return links[stripes[stripe].parent]?.up?.ticket
    }

    /// The members it sends something to, in the order of their links.
    public var children: [MemberID] {
        links.compactMap { link in link?.down.map { !$0.stripes.isEmpty } == true ? link?.member : nil }
    }

    /// The stripes that are sent to `link` now.
    public func stripesSent(to link: Int) -> StripeSet {
        links.indices.contains(link) ? links[link]?.down?.stripes ?? [] : []
    }

    /// Nothing more is wanted from above: the stream is over and whole. Children stay.
    public mutating func releaseParents(now: Instant) {
        self.now = now
        for link in links.indices where links[link]?.up != nil { forgetUp(link) }
    }

    /// The source's first packet has this number: members are told before it comes, or they could not place it.
    public mutating func begin(at sequence: Int64) {
        noteKnown(sequence == 0 ? 1 : sequence)
        tellStart()
    }

    /// The source makes another stream from now on, whose packets carry `epoch` and begin with this number, as if it had
    /// been started again.
    public mutating func begin(_ epoch: UInt32, at sequence: Int64) {
        configuration.join.epoch = epoch
        follow(epoch)
        begin(at: sequence)
    }

    /// How far the stream has come, as far as is known here; 0 when it is not.
    var highestTold: Int64 { window.highest ?? knownSequence ?? 0 }

    /// Somebody who knows said how far the stream has come; it tells which multiple of 65 536 the wire's numbers
    /// belong to.
    mutating func noteKnown(_ sequence: Int64) {
        guard TreeNode.isCredible(sequence) else { return }
        if knownSequence == nil {
            // Children that came before have waited for it.
            knownSequence = sequence
            for stripe in stripes.indices { stripes[stripe].forwarded = .zero }
            pulse()
        }
        knownSequence = max(knownSequence ?? sequence, sequence)
    }

    /// A parent, or somebody who may become one, says how far the stream has come.
    mutating func noteParents(_ sequence: Int64) {
        if TreeNode.isCredible(sequence) { parentSequence = sequence }
    }

    /// Zero is for who does not know; what no stream ever comes to is a lie, with which nobody is to reckon.
    private static func isCredible(_ sequence: Int64) -> Bool {
        sequence != 0 && (-(1 << 48)...(1 << 48)).contains(sequence)
    }

    /// The stream is that of the source whose packets carry `epoch`, from now on. Its numbers have nothing to do with those
    /// of another one before.
    mutating func follow(_ epoch: UInt32) {
        guard epoch != 0, epoch != self.epoch else { return }
        let isAnother = self.epoch != 0 && finalSequence == nil
        self.epoch = epoch
        guard isAnother else { return }
        window.removeAll()
        parityWindow.removeAll()
        first = nil
        knownSequence = nil
        parentSequence = nil
        announcedEnd = nil
        for stripe in stripes.indices { stripes[stripe].forgetNumbers() }
        for link in links.indices { links[link]?.up?.fromSequence = 0 }
    }
}
