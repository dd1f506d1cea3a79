public import FreshetCore
public import FreshetWire

/// A member of a relay tree: source, relay or viewer. Per stripe it has one parent and warm backups, and forwards to the
/// children that show an admission token. This type hands each event to its parts.
///
/// The driver passes in RTP packets by ``note(_:isFEC:from:now:)``, other datagrams by ``read(_:from:now:)`` and the
/// coordinator's messages by ``receive(_:now:)``, and calls ``advance(to:)`` at ``nextDeadline``. It then drains
/// ``nextTransmit(into:)``, ``nextMessage()`` and ``nextEvent()``. Packets, history and repair stay with the driver.
public struct TreeNode: ~Copyable {
    /// What a node counts.
    public typealias Tally = TreeTally

    private(set) var state: TreeNodeState
    private var upstream = Upstream()
    private var downstream: Downstream
    private var reports = TreeReports()
    private var migration = AddressMigration()
    private var nat = NATTraversal()
    private var location: CoordinateEstimate

    /// A node that is in no tree yet.
    public init(configuration: TreeNodeConfiguration, random: PRNG, now: Instant) {
        var random = random
        downstream = Downstream(random: &random)
        location = CoordinateEstimate(isSource: configuration.join.role == .source)
        state = TreeNodeState(configuration: configuration, random: random, now: now)
    }

    // MARK: Packets

    /// What ``note(_:isFEC:from:now:)`` found.
    public struct Noted: Equatable, Sendable {
        /// The stripe: forward to ``forwardLinks(of:)``.
        public var stripe: Int
        /// False for a duplicate, which is not forwarded.
        public var isNew: Bool
    }

    /// Notes a packet or retransmission that came by `link`; `nil` if it came from outside the tree.
    public mutating func note(_ sequence: Int64, isFEC: Bool = false, from link: Int?, now: Instant)
        -> Noted
    {
        state.now = now
        let stripe = isFEC ? state.stripes.count - 1 : stripe(of: sequence)
        let isNew = isFEC ? state.receivedFEC.insert(sequence) : state.received.insert(sequence, now: now)
        if let link { upstream.notePacket(sequence, stripe: stripe, from: link, in: &state) }
        if isNew {
            state.tally.receivedCount += 1
            state.stripes[stripe].noteNewPacket(sequence, now: now)
            if isSource, state.tally.receivedCount == 1 { StreamTracking.reportStart(in: &state) }
        } else {
            state.tally.duplicateCount += 1
        }
        return Noted(stripe: stripe, isNew: isNew)
    }

    /// FEC is far ahead while the media catches up. It still shows that its parent is alive.
    mutating func noteUnusableFEC(from link: Int, now: Instant) {
        state.now = now
        if hasFECStripe { upstream.notePacket(.max, stripe: stripeCount, from: link, in: &state) }
    }

    /// The stripe of packet `sequence`, which may be negative.
    @inline(__always)
    public func stripe(of sequence: Int64) -> Int {
        let rest = Int(sequence % Int64(stripeCount))
        return rest < 0 ? rest + stripeCount : rest
    }

    /// The driver could not send `count` packets to `link` in time.
    public mutating func noteDropped(_ count: Int, to link: Int) {
        state.links.entries[link]?.down?.budget.noteDropped(count)
    }

    /// The driver tried to send `count` packets to `link`. Call it about once a second, after ``noteDropped(_:to:)``.
    public mutating func noteSent(_ count: Int, to link: Int) {
        if let child = downstream.noteSent(count, to: link, in: &state) { reports.noteSlow(child) }
    }

    /// Reports `results` of the uplink's tests, and drops the children on `links`.
    mutating func note(_ results: TrialReport, dropping links: [Int], now: Instant) {
        for link in links { downstream.dismiss(link, in: &state) }
        reports.note(results, now: now)
    }

    // MARK: Datagrams

    /// What ``read(_:from:now:)`` made of a datagram.
    public enum Reading: Equatable, Sendable {
        /// It held only messages of the tree.
        case consumed
        /// It holds other RTCP, for the repair on this link.
        case neighbour(Int)
        /// It is malformed, or RTCP from a stranger.
        case rejected
    }

    /// Takes a datagram that is not RTP.
    public mutating func read(_ datagram: RawSpan, from address: PeerAddress, now: Instant) -> Reading {
        state.now = now
        guard var packets = CompoundPacket(parsing: datagram, allowsReducedSize: true) else {
            state.reject()
            return .rejected
        }
        var hasOtherRTCP = false
        while let packet = packets.next() {
            if let message = LinkMessage(packet) {
                receive(message, ssrc: packet.ssrc ?? 0, from: address)
            } else if let heartbeat = Heartbeat(packet) {
                if !StreamTracking.note(heartbeat, from: address, in: &state) { hasOtherRTCP = true }
            } else {
                hasOtherRTCP = true
            }
        }
        guard hasOtherRTCP else { return .consumed }
        return link(to: address).map { .neighbour($0) } ?? .rejected
    }

    private mutating func receive(_ message: LinkMessage, ssrc: UInt32, from address: PeerAddress) {
        switch message {
        case .hello(let nonce): downstream.admission.sendCookie(nonce: nonce, to: address, in: &state)
        case .subscribe(let request):
            if downstream.subscribe(request, from: address, in: &state) { nat.noteChild(at: address) }
        case .located, .probeArrival: nat.receive(message, from: address, in: &state)
        case .cookie(let nonce, _) where location.survey.noteAnswer(nonce, from: address, now: now): break
        default:
            let link = link(to: address) ?? AddressMigration.followParent(message, to: address, in: &state)
            guard let link, NATTraversal.checkSender(address, of: message, on: link, in: &state) else {
                return state.reject()
            }
            receive(message, ssrc: ssrc, on: link)
        }
    }

    private mutating func receive(_ message: LinkMessage, ssrc: UInt32, on link: Int) {
        if case .cookie(let nonce, let cookie) = message {
            return upstream.noteCookie(cookie, nonce: nonce, on: link, in: &state)
        }
        guard let token = message.token else { return state.reject() }
        let isParent = state.links[link]?.up.map { $0.phase != .hello && $0.token == token } ?? false
        if isParent, upstream.receive(message, ssrc: ssrc, on: link, &location, in: &state) { return }
        let isChild = state.links[link]?.down?.token == token
        if isChild, downstream.receive(message, on: link, coordinate: coordinate, in: &state) { return }
        state.reject()
    }

    /// ICMP says that nobody is at `address`.
    public mutating func unreachable(_ address: PeerAddress, now: Instant) {
        state.now = now
        guard let link = link(to: address) else { return }
        downstream.close(link, in: &state)
        for stripe in state.stripes.indices where state.stripes[stripe].parent == link {
            upstream.failover.noteSilence(stripe, in: &state)
        }
    }

    // MARK: The coordinator

    /// The control connection is open: the node joins, or comes back.
    public mutating func connected(now: Instant) {
        (state.now, state.outbox.isConnected) = (now, true)
        let positions = TreeReports.positions(in: state)
        var join = state.membership.join(state.configuration.join, epoch: epoch, positions: positions)
        join.coordinate = location.reported
        state.outbox.report(.join(join))
        if isSource { StreamTracking.reportStart(in: &state) }
    }

    /// The control connection is lost. The node goes on.
    public mutating func disconnected(now: Instant) { (state.now, state.outbox.isConnected) = (now, false) }

    /// Takes a message of the coordinator.
    public mutating func receive(_ message: ControlMessage, now: Instant) {
        (state.now, state.membership.coordinatorHeardAt) = (now, now)
        switch message {
        case .welcome(let welcome): note(welcome)
        case .assign(let assignment), .regraft(let assignment): upstream.apply(assignment, in: &state)
        case .coldBackups(let backups): upstream.failover.coldBackups.offers = backups.offers
        case .forward(let child):
            if state.membership.isLeaving { break }
            guard let link = state.links.link(to: child) else { return nat.expectChild(child, in: &state) }
            downstream.note(child, for: link, in: &state)
        case .probe(let probe): state.outbox.report(.probeReply(probe))
        case .survey(let survey):
            if !state.membership.isLeaving { location.survey.begin(survey.landmarks, now: now) }
        case .streamState(let stream):
            state.membership.note(stream)
            StreamTracking.note(stream, in: &state)
        case .leave(let leave): state.outbox.post(.refused(leave.reason))
        case .join, .probeReply, .report, .starving, .moved, .outside, .inspect: state.reject()
        }
    }

    private mutating func note(_ welcome: WelcomeMessage) {
        if StreamTracking.isNextStream(welcome.epoch, in: state) { return }
        if welcome.admissionKey != state.membership.admissionKey { downstream.requireReadmission(in: &state) }
        state.membership.note(welcome)
        state.configuration.join.isSwitching = false
        StreamTracking.note(welcome, in: &state)
        downstream.slots.limit = Int(welcome.slotLimit)
        nat.start(welcome, in: &state)
        reports.start(welcome, in: &state)
        if welcome.stripeCount == stripeCount, welcome.hasFECStripe == hasFECStripe { return }
        closeLinks()
        state.resetStripes(count: welcome.stripeCount, hasFEC: welcome.hasFECStripe)
    }

    // MARK: Commands

    /// The source's first packet will have this number. Members must know it before the packet comes.
    public mutating func begin(at sequence: Int64) {
        StreamTracking.noteHighest(sequence == 0 ? 1 : sequence, in: &state)
        StreamTracking.reportStart(in: &state)
    }

    /// The source restarts, with packets that carry `epoch` and begin at `sequence`.
    public mutating func begin(_ epoch: UInt32, at sequence: Int64) {
        state.configuration.join.epoch = epoch
        StreamTracking.follow(epoch, in: &state)
        begin(at: sequence)
    }

    /// The source says why it sends nothing.
    mutating func report(_ absence: InputAbsence) { StreamTracking.reportState(absence: absence, in: &state) }

    /// The stream ends with packet `sequence`.
    public mutating func end(at sequence: Int64) { StreamTracking.end(at: sequence, in: &state) }

    /// Leaves all parents and backups, because the stream is complete. Children stay.
    public mutating func releaseParents(now: Instant) {
        state.now = now
        for link in state.links.indices where state.links[link]?.up != nil {
            upstream.failover.drop(link, in: &state)
        }
    }

    /// Leaves the tree. Unless the stream has ended, the children are handed over first.
    public mutating func leave(now: Instant) {
        state.now = now
        if state.membership.isLeaving { return }
        state.outbox.report(.leave(LeaveMessage()))
        if state.end.hasEnded { return state.membership.beginLeaving(until: now) }
        state.membership.beginLeaving(until: now + state.configuration.handoverInterval)
        downstream.handOver(in: &state)
    }

    /// The host has new `addresses`. The children learn them at once, and the coordinator with the next join.
    package mutating func move(to addresses: HostAddresses, now: Instant) {
        migration.move(to: addresses, &state.configuration.join, now: now)
    }

    /// Parks the parents of `stripes`, and activates all others.
    mutating func setParked(_ stripes: StripeSet, now: Instant) {
        state.now = now
        Parking.set(stripes, &upstream.subscriptions, in: &state)
    }

    /// Replaces the neighbour at `address`, which sends forged packets; false if it feeds no stripe.
    mutating func distrust(_ address: PeerAddress, now: Instant) -> Bool {
        guard let link = link(to: address), !state.end.hasEnded else { return false }
        state.now = now
        return upstream.failover.distrust(link, in: &state)
    }

    // MARK: Time

    /// Does what is due at `now`.
    public mutating func advance(to now: Instant) {
        state.now = now
        for stripe in state.stripes.indices where needsParents {
            upstream.failover.advance(stripe, in: &state)
        }
        ChildKeepalives.sendDue(in: &state)
        repeatLeaves(now: now)
        nat.advance(in: &state)
        migration.advance(in: &state)
        if let due = state.linkDeadline, due <= now { maintainLinks() }
        if location.advance(in: &state) { reports.noteNewCoordinate(now: now) }
        if let due = reports.deadline, due <= now {
            let (coordinate, uplink) = (location.reported, nat.uplinkKilobits)
            reports.send(childCount: childCount, coordinate: coordinate, uplinkKilobits: uplink, in: &state)
        }
        StreamTracking.advance(in: &state)
        guard state.membership.finishLeaving(hasChildren: childCount > 0, now: now) else { return }
        closeLinks()
        reports.stop()
        state.linkDeadline = nil
        state.outbox.post(.left)
    }

    /// When to call ``advance(to:)``; `nil` when nothing is pending.
    public var nextDeadline: Instant? {
        var deadline = Instant.distantFuture
        @inline(__always) func include(_ time: Instant?) { if let time, time < deadline { deadline = time } }
        include(state.linkDeadline)
        include(state.end.deadline)
        include(state.membership.leaveDeadline)
        include(leaveRepeatDeadline)
        include(reports.deadline)
        include(migration.deadline)
        include(nat.deadline)
        include(location.survey.due)
        for stripe in state.stripes.indices {
            include(ChildKeepalives.deadline(of: stripe, in: state))
            if needsParents { include(ParentFailover.deadline(of: stripe, in: state)) }
        }
        return deadline == .distantFuture ? nil : deadline
    }

    /// Sends the copies of LEAVE that are due. That is all that a node does after it has left.
    mutating func repeatLeaves(now: Instant) { upstream.subscriptions.repeatLeaves(now: now, in: &state) }
    var leaveRepeatDeadline: Instant? { upstream.subscriptions.deadline }

    private var needsParents: Bool { !state.isSource && !state.end.hasEnded && !state.membership.hasLeft }

    private mutating func maintainLinks() {
        state.linkDeadline = nil
        let pingInterval = location.pingInterval(usual: state.configuration.pingInterval)
        for link in state.links.indices {
            upstream.maintain(link, pingInterval: pingInterval, in: &state)
            downstream.maintain(link, in: &state)
        }
    }

    private mutating func closeLinks() {
        for link in state.links.indices {
            if state.links[link]?.up != nil { upstream.subscriptions.close(link, in: &state) }
            downstream.close(link, in: &state)
        }
    }

    // MARK: Output

    /// A datagram's destination and length.
    public struct Transmit: Equatable, Sendable {
        /// Where to.
        public var address: PeerAddress
        /// How many bytes were written.
        public var byteCount: Int
    }

    /// True if a datagram, a message or an event is waiting. After most packets none is.
    public var hasOutput: Bool { state.outbox.hasOutput }

    /// Writes the next datagram into `bytes`, of which ``LinkMessage/byteCountLimit`` are enough.
    public mutating func nextTransmit(into bytes: inout MutableRawSpan) -> Transmit? {
        if let address = state.outbox.nextBye() {
            let count = state.end.writeBye(ssrc: epoch, packetCount: tally.receivedCount, into: &bytes)
            return Transmit(address: address, byteCount: count)
        }
        guard let (address, message) = state.outbox.nextDatagram() else { return nil }
        let count = message.write(into: &bytes, ssrc: epoch)
        state.tally.sentCount += 1
        state.tally.sentByteCount += count
        return Transmit(address: address, byteCount: count)
    }

    /// The next message for the coordinator.
    public mutating func nextMessage() -> ControlMessage? { state.outbox.nextMessage() }

    /// The next event for the driver.
    public mutating func nextEvent() -> TreeEvent? { state.outbox.nextEvent() }

    /// Sends `bytes` on `link`, if that is still open; false if the socket is full.
    @discardableResult
    func send(_ bytes: RawSpan, on link: Int, by output: any NodeOutput) -> Bool {
        guard let address = address(of: link) else { return true }
        return output.send(bytes, from: .tree, to: address)
    }

    // MARK: The member

    /// The parameters.
    public internal(set) var configuration: TreeNodeConfiguration {
        _read { yield state.configuration }
        _modify { yield &state.configuration }
    }
    /// How the stream reaches the member. The driver fills it in, for the next report.
    public var delivery: DeliveryReport {
        get { reports.delivery }
        @inline(__always) _modify { yield &reports.delivery }
    }
    var congestion: CongestionReport {
        get { state.congestion }
        set { reports.setCongestion(newValue, in: &state) }
    }
    /// A site follows the path of its entry, so a change there is reported at once.
    mutating func noteFeedPath(_ path: FeedPath, now: Instant) {
        guard exchange(&reports.delivery.paths.fed, with: path) != path, sharesUplink else { return }
        if !state.isInSite(state.stripes[0].parent) { reports.hasten(to: now) }
    }

    /// The routers towards the coordinator, the nearest first, for the next join.
    public var routers: [String] {
        get { state.membership.routers }
        set { state.membership.routers = newValue }
    }
    /// True for the node that originates the stream.
    public var isSource: Bool { state.isSource }
    /// Its number; `.none` before the welcome.
    public var member: MemberID { state.membership.member }
    /// Its network coordinate.
    public var coordinate: NetworkCoordinate { location.coordinate }
    /// Its counters.
    public var tally: Tally { state.tally }
    var credential: MemberCredential? { state.membership.credential }
    var isConnected: Bool { state.outbox.isConnected }
    var sharesUplink: Bool { state.membership.sharesUplink }
    var avoidsGroup: Bool { state.membership.avoidsGroup && state.isInSite(state.stripes[0].parent) }
    var now: Instant { state.now }

    // MARK: The stream

    /// The stream's SSRC; 0 before it is known.
    public var epoch: UInt32 { state.position.epoch }
    /// Stripes, without the FEC stripe.
    public var stripeCount: Int { state.stripeCount }
    /// Stripes, with the FEC stripe.
    public var totalStripes: Int { state.stripes.count }
    /// The last stripe carries FEC.
    public var hasFECStripe: Bool { state.hasFECStripe }
    /// The highest extended sequence number received.
    public var highestSequence: Int64? { state.received.window.highest }
    /// The highest sequence number that anybody has reported. Numbers on the wire are extended to the nearest.
    public var knownSequence: Int64? { state.position.known }
    /// The sequence number that a parent reported last. It extends numbers after a long outage.
    public var parentSequence: Int64? { state.position.atParent }
    /// The last packet's number, once the stream has ended.
    public var finalSequence: Int64? { state.end.finalSequence }
    /// True once a parent or the coordinator has said that the stream has ended.
    public var isEnding: Bool { state.end.isEnding }
    /// True once all BYEs are sent.
    public var hasSentByes: Bool { state.end.hasQueuedAllByes && !state.outbox.hasBye }
    func hasReceived(_ sequence: Int64) -> Bool { state.received.window.contains(sequence) }

    // MARK: Neighbours

    var stripes: [TreeStripe] { state.stripes }
    var links: LinkTable { @inline(__always) _read { yield state.links } }
    var linkCount: Int { links.count }
    /// The link to `address`; `nil` for a stranger.
    public func link(to address: PeerAddress) -> Int? { state.links.link(to: address) }
    /// Where `link` leads; `nil` if it is closed.
    public func address(of link: Int) -> PeerAddress? { state.links[checking: link]?.address }
    /// Who is at the other end of `link`.
    public func member(of link: Int) -> MemberID? { state.links.member(of: link) }
    /// The smoothed RTT of `link`; `nil` before it is measured.
    public func roundTrip(of link: Int) -> Nanoseconds? { state.links.roundTrip(of: link) }

    /// Who sends `stripe`; `.none` while there is no parent.
    public func parent(of stripe: Int) -> MemberID { state.parent(of: stripe) }
    /// The ancestors on `stripe`, with the parent last.
    public func path(of stripe: Int) -> AncestorPath { state.stripes[stripe].ancestry.path }
    /// True if `link` leads to a parent, a candidate or a warm backup. Only their packets are accepted.
    public func isAbove(_ link: Int) -> Bool { (state.links[checking: link]?.up?.phase ?? .hello) != .hello }
    /// Where to send a NACK for `stripe`: with `detour` 0 to the parent, and from 1 on to the warm backups in turn.
    public func repairLink(stripe: Int, detour: Int) -> Int? {
        Upstream.repairLink(stripe: stripe, detour: detour, in: state)
    }
    /// The admission token for the parent of `stripe`.
    public func admissionTokenInUse(for stripe: Int) -> AdmissionToken? {
        stripes.indices.contains(stripe) ? links[checking: stripes[stripe].parent]?.up?.admissionToken : nil
    }
    func isParked(_ stripe: Int) -> Bool {
        state.stripes.indices.contains(stripe) && state.stripes[stripe].isParked
    }
    /// The member has a parent or a candidate, or has tried one in vain.
    var hasBeenOfferedParent: Bool {
        stripes.contains { $0.parent >= 0 || $0.candidate >= 0 || $0.isStarving }
    }

    /// The child slots in use, one per child and stripe.
    public var childCount: Int { downstream.slots.usedCount }
    package var slotLimit: Int { downstream.slots.limit }
    /// The members that have a slot, in the order of their links.
    public var children: [MemberID] {
        links.indices.compactMap { stripesSent(to: $0).isEmpty ? nil : member(of: $0) }
    }
    /// The children in `stripe`, including parked ones.
    public func forwardLinks(of stripe: Int) -> [UInt16] { state.stripes[stripe].children }
    /// True if `link` leads to a child, or to a member whose warm backup this is. Only their NACKs are served.
    public func isBelow(_ link: Int) -> Bool { state.links[checking: link]?.down != nil }
    /// The stripes that the child on `link` has a slot for.
    public func stripesSent(to link: Int) -> StripeSet { state.links[checking: link]?.down?.stripes ?? [] }
    /// Those of them that it has not parked.
    func stripesFed(to link: Int) -> StripeSet { state.links[checking: link]?.down?.fed ?? [] }
    func hasParkedChild(at link: Int) -> Bool { state.links[link]?.down?.parked.isEmpty == false }

    // MARK: Prefetching

    /// What a packet needs of a node lies in its first so many bytes.
    @inlinable public static var packetPathByteCount: Int { 168 }
    /// See ``Expectation``.
    public func prefetchTables(for expectation: Expectation) { state.prefetchTables(for: expectation) }
    /// See ``Expectation``.
    public func prefetchEntries(for expectation: Expectation) { state.prefetchEntries(for: expectation) }
    /// Something will come by `link`.
    public func prefetch(link: Int) { state.links.storage.prefetch(from: link) }
}
