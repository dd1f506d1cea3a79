import FreshetCore
import FreshetWire

/// The parent's side of the link protocol: accepts or refuses children, and drops those that leave or time out.
struct Downstream {
    /// A member tries its coordinator at least every 8 s.
    private static let readmissionTime = Nanoseconds.seconds(12)

    var slots = ChildSlots()
    /// The links of children whose admission tokens are of an earlier key, and when each is dropped.
    private var readmissionDeadlines: [Int: Instant] = [:]
    private(set) var admission: ChildAdmission

    init(random: inout PRNG) { admission = ChildAdmission(random: &random) }

    /// Answers a SUBSCRIBE; true if it is accepted.
    mutating func subscribe(_ request: Subscription, from address: PeerAddress, in state: inout TreeNodeState)
        -> Bool
    {
        // A child may come before its parent knows of the stream. It will retry.
        guard state.position.epoch != 0, state.membership.isAdmitted else { return false }
        let (admissionToken, token) = (request.admissionToken, UInt32(truncatingIfNeeded: request.cookie))
        if let reason = refusal(of: request, from: address, in: &state) {
            if reason == .cookie, admissionToken.vouch != 0,
                admissionToken.isGenuine(key: state.membership.admissionKey)
            {
                // The coordinator saw another host, as it does behind the same NAT. This counts as a HELLO.
                admission.sendCookie(nonce: request.nonce, to: address, in: &state)
                return false
            }
            state.tally.refusedCount += 1
            if reason == .admissionToken { state.reject() }
            // The address may be spoofed, but a REFUSE is shorter than the request.
            let refusal = Refusal(nonce: request.nonce, stripes: request.stripes, reason: reason)
            state.send(.refuse(token: token, refusal), to: address)
            return false
        }
        guard let link = state.openLink(to: address, member: admissionToken.child) else { return false }
        if state.links[link]?.privateAddress == address {
            state.links.confirm(address, of: link, &state.outbox)
        }
        admission.noteUse(of: admissionToken, by: address, limit: state.configuration.linkLimit)
        readmissionDeadlines[link] = nil
        let former = state.links[link]?.down
        state.links.entries[link]?.down = DownLink(
            token: token, nonce: request.nonce, admissionToken: admissionToken, former: former, now: state.now
        )
        if former == nil { state.checkLinks(by: state.now + state.configuration.neighbourLimit) }
        let start = request.fromKeyframe ? nil : request.fromSequence
        accept(request.stripes, on: link, nonce: request.nonce, from: start, in: &state)
        return true
    }

    /// Takes a message with the token of the child on `link`; false if children send no such message.
    mutating func receive(
        _ message: LinkMessage, on link: Int, coordinate: NetworkCoordinate, in state: inout TreeNodeState
    ) -> Bool {
        guard let down = state.links[link]?.down else { return false }
        switch message {
        case .ping(_, let stamp):
            state.send(.pong(token: down.token, stamp: stamp, coordinate), on: link)
            // PATH has no answer, so it is repeated here.
            ChildKeepalives.sendPaths(down.stripes, on: link, in: &state)
        case .park(_, let stripes):
            if down.fed.isDisjoint(with: stripes) { break }
            state.links.entries[link]?.down?.parked.formUnion(down.fed.intersection(stripes))
            state.outbox.post(.childrenChanged)
        case .activate(_, let request):
            if let reason = refusal(of: request.stripes, down.admissionToken, on: link, in: &state) {
                state.tally.refusedCount += 1
                let refusal = Refusal(nonce: request.nonce, stripes: request.stripes, reason: reason)
                state.send(.refuse(token: down.token, refusal), on: link)
            } else {
                accept(
                    request.stripes, on: link, nonce: request.nonce, from: request.fromSequence, in: &state)
            }
        case .leave(_, let stripes, let keepsSlot):
            slots.release(stripes, of: link, in: &state)
            if !keepsSlot, stripes.rawValue == .max { close(link, in: &state) }
        default: return false
        }
        state.links.entries[link]?.down?.heardAt = state.now
        return true
    }

    private mutating func refusal(
        of request: Subscription, from address: PeerAddress, in state: inout TreeNodeState
    ) -> Refusal.Reason? {
        if let reason = admission.refusal(of: request, from: address, in: state) { return reason }
        let link = state.links.link(to: address)
        if link == nil, !state.membership.isLeaving {
            closeFormerLinks(of: request.admissionToken, in: &state)
            if state.links.count >= state.configuration.linkLimit { return .full }
        }
        return refusal(of: request.stripes, request.admissionToken, on: link, in: &state)
    }

    /// Why `stripes` cannot be sent to the holder of `admissionToken`; `nil` if they can.
    private mutating func refusal(
        of stripes: StripeSet, _ admissionToken: AdmissionToken, on link: Int?, in state: inout TreeNodeState
    ) -> Refusal.Reason? {
        if state.membership.isLeaving { return .leaving }
        guard stripes.isSubset(of: admissionToken.allowedStripes) else { return .admissionToken }
        guard stripes.isSubset(of: StripeSet(first: state.stripes.count)) else { return .stripe }
        for stripe in state.stripes.indices where stripes.has(stripe) {
            if state.stripes[stripe].ancestry.contains(admissionToken.child) { return .loop }
            if state.stripes[stripe].parent == link || state.stripes[stripe].candidate == link {
                return .loop
            }
        }
        let isAssigned = stripes.isSubset(of: admissionToken.stripes)
        return slots.makeAvailable(stripes, for: link, mayOverlap: isAssigned, in: &state) ? nil : .full
    }

    /// A child with a newer admission token and a new address has moved, so its old link needs no slot.
    private mutating func closeFormerLinks(of admissionToken: AdmissionToken, in state: inout TreeNodeState) {
        for link in state.links.indices where state.links[link]?.member == admissionToken.child {
            guard let serial = state.links[link]?.down?.admissionToken.serial else { continue }
            if Int32(bitPattern: admissionToken.serial &- serial) > 0 { close(link, in: &state) }
        }
    }

    /// Starts sending `stripes`. The child's other stripes stay, so a repeated request takes nothing away.
    private mutating func accept(
        _ requested: StripeSet, on link: Int, nonce: UInt64, from start: Int64?, in state: inout TreeNodeState
    ) {
        guard let down = state.links[link]?.down else { return }
        let stripes = requested.subtracting(down.revokedStripes(at: state.now))
        let (added, started) = (stripes.subtracting(down.stripes), stripes.subtracting(down.fed))
        slots.take(added, for: link, in: &state)
        state.links.entries[link]?.down?.parked.subtract(stripes)
        var starving = StripeSet()
        for stripe in state.stripes.indices where stripes.has(stripe) && state.stripes[stripe].isStarving {
            starving.insert(StripeSet(stripe))
        }
        let acceptance = Acceptance(
            nonce: nonce, stripes: down.fed.union(stripes),
            backupStripes: down.admissionToken.backupStripes.subtracting(added),
            starvingStripes: starving, highestSequence: state.advertisedSequence)
        state.send(.accept(token: down.token, acceptance), on: link)
        ChildKeepalives.sendPaths(stripes, on: link, in: &state)
        if !started.isEmpty { state.outbox.post(.serve(link: link, stripes: started, from: start)) }
    }

    /// The member has a new key for admission tokens, as when the stream has been closed. Its children must be admitted
    /// again.
    mutating func requireReadmission(in state: inout TreeNodeState) {
        for link in state.links.indices where state.links[link]?.down != nil {
            readmissionDeadlines[link] = state.now + Self.readmissionTime
        }
    }

    /// Takes what the coordinator says about the child on `link`, whom it has therefore admitted.
    mutating func note(_ message: ForwardMessage, for link: Int, in state: inout TreeNodeState) {
        if !message.isGone { readmissionDeadlines[link] = nil }
        if message.isDropped, state.links[link]?.member == message.child { return dismiss(link, in: &state) }
        slots.note(message, for: link, in: &state)
    }

    /// Drops the child on `link` and tells it so, because the uplink does not carry it.
    mutating func dismiss(_ link: Int, in state: inout TreeNodeState) {
        guard let down = state.links[link]?.down else { return }
        let refusal = Refusal(nonce: down.nonce, stripes: down.stripes, reason: .leaving)
        state.send(.refuse(token: down.token, refusal), on: link)
        close(link, in: &state)
    }

    /// Drops the child on `link` after a timeout, or ends its overlap.
    mutating func maintain(_ link: Int, in state: inout TreeNodeState) {
        guard let heardAt = state.links[link]?.down?.heardAt else { return }
        let deadline = min(
            heardAt + state.configuration.neighbourLimit, readmissionDeadlines[link] ?? .distantFuture)
        if deadline <= state.now { return close(link, in: &state) }
        slots.endOverlap(of: link, in: &state)
        state.checkLinks(by: deadline)
    }

    /// Drops the child on `link`, if there is one.
    mutating func close(_ link: Int, in state: inout TreeNodeState) {
        guard let stripes = state.links[link]?.down?.stripes else { return }
        slots.release(stripes, of: link, in: &state)
        state.links.entries[link]?.down = nil
        readmissionDeadlines[link] = nil
        state.links.closeIfIdle(link, &state.outbox)
    }

    /// Tells all children to move to their backups.
    func handOver(in state: inout TreeNodeState) {
        let milliseconds = UInt32(state.configuration.handoverInterval.count / 1_000_000)
        for link in state.links.indices {
            guard let down = state.links[link]?.down else { continue }
            state.send(
                .handover(token: down.token, stripes: down.stripes, milliseconds: milliseconds), on: link)
        }
    }

    /// Counts packets for the child on `link`. A slow child loses its FEC stripe until it recovers. If it stays slow, it
    /// is returned.
    func noteSent(_ count: Int, to link: Int, in state: inout TreeNodeState) -> MemberID? {
        state.links.entries[link]?.down?.budget.noteSent(count)
        switch state.links.entries[link]?.down?.budget.judge(now: state.now) {
        case .thin? where state.hasFECStripe:
            state.stripes[state.stripeCount].children.removeAll { $0 == UInt16(link) }
            state.outbox.post(.childrenChanged)
            return nil
        case .recovered? where state.hasFECStripe:
            guard state.links[link]?.down?.stripes.has(state.stripeCount) == true,
                !state.stripes[state.stripeCount].children.contains(UInt16(link))
            else { return nil }
            state.stripes[state.stripeCount].children.append(UInt16(link))
            state.outbox.post(.childrenChanged)
            return nil
        case .move?, .thin?: return state.links[link]?.member
        default: return nil
        }
    }
}
