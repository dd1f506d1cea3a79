import FreshetOverlay
package import FreshetCore
package import FreshetWire

/// One member of a chat, after Bimodal Multicast (Birman et al., 1999).
///
/// A new line is multicast once, or pushed to a few random peers, which push it on. Members then repair what is missing
/// by exchanging digests. An address gets nothing but HELLO until it has returned a cookie.
///
/// Pass in messages and the time, take ``takeOutgoing()`` and ``takeEvents()``, and call ``advance(to:)`` at
/// ``nextDeadline``.
package struct GossipNode {
    /// What a member sends to its group.
    package enum Role: Sendable {
        /// Its own lines.
        case member
        /// Nothing: its lines go to its seed, which is a server.
        case client
        /// Every line that did not come from the group.
        case server
    }

    /// A message to send.
    package struct Outgoing: Sendable {
        /// The message.
        package let message: GossipMessage
        /// A peer; `nil` for the group.
        package let address: PeerAddress?
    }

    /// Why messages were dropped.
    package struct Drops: Equatable, Sendable {
        /// Lines with a wrong signature.
        package var forgedCount = 0
        /// Lines of authors that were over their rate.
        package var excessCount = 0
    }

    /// The time between two digests.
    package static let roundInterval = Nanoseconds.milliseconds(250)
    /// Seeds at most: half of the view.
    package static let seedLimit = PeerView.limit / 2
    /// Peers that a new line is pushed to.
    private static let fanOut = 3
    /// Lines that answer one digest at most.
    private static let repairLimit = 8

    private let nick: String
    private let role: Role
    private let signer: any LineSigner
    private let author: UInt64
    private let cookies: CookieMaker
    private let ssrc: UInt32
    private let group: UInt32
    private var random: PRNG
    private var view: PeerView
    private var history = LineHistory()
    private var outgoing: [Outgoing] = []
    /// Until then, the member tells its peers that the group reaches it. Otherwise they push their lines to it.
    private var groupSilenceDeadline = Instant(nanoseconds: .min)
    private var roundDeadline: Instant
    private var beaconDeadline: Instant
    private var sendRate = RateLimit(interval: .milliseconds(200), burst: 20)
    /// Bounds the work that others can cause: signature checks, and answers to digests.
    private var checkRate = RateLimit(interval: .milliseconds(1), burst: 2000)
    private var answerRate = RateLimit(interval: .milliseconds(5), burst: 200)
    private var unsent: [(text: String, time: UInt32)] = []
    private var sentCount: UInt32 = 0
    private var confirmedCount: UInt32 = 0
    /// What was dropped so far.
    package private(set) var drops = Drops()

    /// A member that listens to `group`, if any, and greets `seeds`. `cookieKey` must be secret.
    package init(
        nick: String, role: Role = .member, group: PeerAddress?, seeds: [PeerAddress], signer: any LineSigner,
        cookieKey: SipKey, random: PRNG, now: Instant
    ) {
        self.nick = nick
        self.role = role
        self.signer = signer
        self.random = random
        self.group = group.map(GossipNode.hash) ?? 0
        author = ChatLine(key: signer.publicKey, number: 1, time: 0, nick: "", text: "").author
        ssrc = UInt32(truncatingIfNeeded: self.random.next())
        cookies = CookieMaker(key: cookieKey)
        view = PeerView(seeds: seeds)
        roundDeadline = now
        beaconDeadline = now
    }

    private static func hash(_ group: PeerAddress) -> UInt32 {
        var hash = SipHash(key: SipKey(low: 0, high: 0))
        for word in [group.high, group.low, UInt64(group.port)] { hash.combine(word) }
        return UInt32(truncatingIfNeeded: hash.tag()) | 1
    }

    /// Peers that answer.
    package var peerCount: Int { view.liveCount }
    /// Own lines that wait for their turn.
    package var unsentCount: Int { unsent.count }
    /// Own lines that no peer has been seen to have.
    package var unconfirmedCount: Int { unsent.count + Int(sentCount - confirmedCount) }
    /// True while some line waits for an earlier one.
    package var hasGap: Bool { history.hasGap }
    /// When ``advance(to:)`` is due.
    package var nextDeadline: Instant {
        unsent.isEmpty ? roundDeadline : min(roundDeadline, sendRate.tokenDeadline)
    }

    /// The messages to send.
    package mutating func takeOutgoing() -> [Outgoing] {
        defer { outgoing = [] }
        return outgoing
    }

    /// What is to be shown, own lines included.
    package mutating func takeEvents() -> [ChatEvent] {
        defer { history.events = [] }
        return history.events
    }

    /// Sends `text`, at five lines a second. A long text becomes several lines. `time` is in Unix seconds. The caller
    /// bounds ``unsentCount``.
    package mutating func say(_ text: String, time: UInt32, now: Instant) {
        var piece = ""
        for scalar in text.unicodeScalars {
            if piece.utf8.count + UTF8.width(scalar) > ChatLine.textByteCountLimit {
                unsent.append((piece, time))
                piece = ""
            }
            piece.unicodeScalars.append(scalar)
        }
        if !piece.isEmpty { unsent.append((piece, time)) }
        sendOwnLines(now)
    }

    /// Does what is due.
    package mutating func advance(to now: Instant) {
        sendOwnLines(now)
        guard roundDeadline <= now else { return }
        roundDeadline = now + GossipNode.roundInterval
        history.giveUpGaps(at: now)
        if let partner = view.nextPartner() { sendDigest(to: partner, isAnswer: false, now: now) }
        for address in view.addressesToGreet(now: now, random: &random) {
            send(.hello, to: address, now: now)
        }
        if group != 0, role != .client, beaconDeadline <= now {
            multicast(.hello)
            postponeBeacon(now)
        }
    }

    /// Stops waiting for missing lines, so that the later ones are shown before the member leaves.
    package mutating func finish() { history.giveUpGaps(at: .distantFuture) }

    // MARK: Receiving

    /// Takes a message that was sent to the group. Its sender's address may be forged, so it is not answered.
    package mutating func receiveFromGroup(_ message: GossipMessage, from sender: PeerAddress, now: Instant) {
        guard message.ssrc != ssrc else { return }
        groupSilenceDeadline = now + .seconds(30)
        if case .line(let line, let first) = message.body { _ = accept(line, first: first, now: now) }
        let hasFewPeers = view.liveCount < 4
        if message.body == .hello, !hasFewPeers { postponeBeacon(now) }
        // A large room must not greet one member all at once. A few do, so that two parts of a room find each other.
        if hasFewPeers || random.chance(1, in: 32) { view.consider(sender, namedBy: sender) }
    }

    /// Takes a message that was sent to this member.
    package mutating func receive(_ message: GossipMessage, from sender: PeerAddress, now: Instant) {
        guard message.ssrc != ssrc else { return }
        guard cookies.accepts(message.echo, from: sender, nonce: 0, now: now) else {
            // HELLO is the shortest message, so a forged address gets no more bytes than the forger sent.
            if !message.isAnswer { send(.hello, to: sender, echo: message.cookie, isAnswer: true, now: now) }
            // A host with several addresses may answer from another than the one that was greeted.
            if message.isAnswer, view.liveCount < 4 { view.consider(sender, namedBy: sender) }
            return
        }
        let peer = PeerView.Member(
            address: sender, cookie: message.cookie, group: message.group, lastHeard: now)
        let isNew = view.heard(peer, random: &random)
        switch message.body {
        case .hello: if isNew { sendDigest(to: peer, isAnswer: false, now: now) }
        case .digest(let digest): take(digest, from: peer, isAnswer: message.isAnswer, now: now)
        case .line(let line, let first):
            guard accept(line, first: first, now: now) else { return }
            let body = lineBody(line, now)
            if role == .server, group != 0 { multicast(body) }
            // A repaired line is old: most peers have it.
            if !message.isAnswer { push(body, except: sender, wasMulticast: role == .server, now: now) }
        }
    }

    /// Keeps `line` if it is new and genuine. One that is dropped for lack of time comes again by repair.
    private mutating func accept(_ line: ChatLine, first: UInt32, now: Instant) -> Bool {
        guard history.isNew(line), checkRate.take(at: now) else { return false }
        guard signer.verify(line.signature, of: line.signedBytes, by: line.key) else {
            drops.forgedCount += 1
            return false
        }
        let isKept = history.insert(line, first: first, now: now)
        if !isKept { drops.excessCount += 1 }
        return isKept
    }

    private mutating func take(
        _ digest: GossipDigest, from peer: PeerView.Member, isAnswer: Bool, now: Instant
    ) {
        if let own = digest.entries.first(where: { $0.author == author }) {
            confirmedCount = max(confirmedCount, min(own.highest, sentCount))
        }
        for address in digest.peers { view.consider(address, namedBy: peer.address) }
        guard answerRate.take(at: now) else { return }
        for line in history.lines(missingIn: digest, limit: GossipNode.repairLimit, now: now) {
            send(lineBody(line, now), to: peer.address, echo: peer.cookie, isAnswer: true, now: now)
        }
        if !isAnswer { sendDigest(to: peer, isAnswer: true, now: now) }
    }

    // MARK: Sending

    private mutating func sendOwnLines(_ now: Instant) {
        while let (text, time) = unsent.first, sendRate.take(at: now) {
            unsent.removeFirst()
            sentCount += 1
            var line = ChatLine(key: signer.publicKey, number: sentCount, time: time, nick: nick, text: text)
            line.signature = signer.sign(line.signedBytes)
            _ = history.insert(line, first: sentCount, now: now)
            let body = lineBody(line, now)
            let servers = role == .client ? view.liveSeeds : []
            for server in servers { send(body, to: server.address, echo: server.cookie, now: now) }
            if role != .client, group != 0 { multicast(body) }
            if servers.isEmpty { push(body, except: nil, wasMulticast: role != .client, now: now) }
        }
    }

    private func lineBody(_ line: ChatLine, _ now: Instant) -> GossipMessage.Body {
        .line(line, first: history.first(for: line, now: now))
    }

    /// Sends a line to random peers; if it `wasMulticast`, only to peers outside the group.
    private mutating func push(
        _ body: GossipMessage.Body, except sender: PeerAddress?, wasMulticast: Bool, now: Instant
    ) {
        let reached = wasMulticast && group != 0 ? group : nil
        let peers = view.sample(GossipNode.fanOut, random: &random) {
            $0.address != sender && $0.group != reached
        }
        for peer in peers { send(body, to: peer.address, echo: peer.cookie, now: now) }
    }

    private mutating func sendDigest(to peer: PeerView.Member, isAnswer: Bool, now: Instant) {
        var digest = history.digest(random: &random)
        digest.peers = view.sample(GossipDigest.peerLimit, random: &random) { $0.address != peer.address }
            .map(\.address)
        send(.digest(digest), to: peer.address, echo: peer.cookie, isAnswer: isAnswer, now: now)
    }

    private mutating func send(
        _ body: GossipMessage.Body, to address: PeerAddress, echo: UInt64 = 0, isAnswer: Bool = false,
        now: Instant
    ) {
        let cookie = cookies.cookie(for: address, nonce: 0, now: now)
        let heard = now < groupSilenceDeadline ? group : 0
        let message = GossipMessage(
            body, ssrc: ssrc, group: heard, cookie: cookie, echo: echo, isAnswer: isAnswer)
        outgoing.append(Outgoing(message: message, address: address))
    }

    private mutating func multicast(_ body: GossipMessage.Body) {
        outgoing.append(Outgoing(message: GossipMessage(body, ssrc: ssrc, group: group), address: nil))
    }

    /// Each HELLO on the group postpones those of members that have peers, so a large room sends few.
    private mutating func postponeBeacon(_ now: Instant) {
        let spreadMilliseconds: UInt64 = view.liveCount == 0 ? 250 : 4000
        beaconDeadline = now + .milliseconds(500 + Int64(random.below(spreadMilliseconds)))
    }
}
