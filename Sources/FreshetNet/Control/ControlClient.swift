import CWebSockets
import FreshetCore
import Synchronization

/// What happens to a ``ControlClient``.
public enum ControlEvent: Equatable, Sendable {
    /// The connection is up: nothing that was sent before has arrived.
    case connected
    /// A message of the other side.
    case message([UInt8])
    /// The connection is gone, or could not be made; another is tried by itself.
    case disconnected(reason: String)
    /// The other side is not who it should be, or will not have us. The last event.
    case refused(reason: String)
}

/// One WebSocket over TLS to a coordinator, subprotocol `freshet.v1`, made again by itself until it is closed. It tries
/// every address of every host of its URL in turn.
///
/// Safe to use from any thread. ``descriptor`` is readable while ``next()`` has something. Memory: what waits to be
/// sent is bounded by `sendLimit`; while ``receiveLimit`` bytes wait to be taken, nothing is read from the network.
public final class ControlClient: Sendable {
    private let core: ClientCore
    private let thread: ControlThread

    /// Bytes of messages that may wait to be taken.
    public static let receiveLimit = 1 << 20

    /// Connects to `url` from now on. `seed` is where the random waits between tries come from. `thread` is shared with
    /// other clients; one of its own when `nil`. `from` is a local address to come from.
    public convenience init(
        _ url: ControlURL, seed: UInt64, sendLimit: Int = 1 << 20, thread: ControlThread? = nil,
        from: String? = nil
    ) throws(ControlError) {
        try self.init(url, seed: seed, filter: nil, sendLimit: sendLimit, thread: thread, from: from)
    }

    /// A client whose messages pass `filter`. It must speak first on each connection, and expect an answer.
    /// Clients that replace each other may share a `wakeup`, and so have one ``descriptor``. One that `isEager`
    /// tries about three times a second at first.
    package init(
        _ url: ControlURL, seed: UInt64, filter: (any ControlFilter)?, sendLimit: Int = 1 << 20,
        thread: ControlThread? = nil, from: String? = nil, wakeup shared: Wakeup? = nil, isEager: Bool = false
    ) throws(ControlError) {
        let wakeup: Wakeup
        do throws(SystemCallError) { if let shared { wakeup = shared } else { wakeup = try Wakeup() } } catch
        { throw .failure(error.message) }
        let used: ControlThread
        if let thread { used = thread } else { used = try ControlThread() }
        self.thread = used
        core = ClientCore(
            url, ControlTargets(url.places, isEager: isEager), filter, PRNG(seed: seed), sendLimit, wakeup,
            from)
        used.hub.poke(core)
    }

    deinit { close() }

    /// Readable when ``next()`` has something.
    public var descriptor: Int32 { core.wakeup.number }

    /// The address of the latest connection.
    package var address: SocketAddress? { core.address }

    /// The hosts that coordinators have named, beside those of the URL.
    package var learnedPlaces: [ControlPlace] { core.learnedPlaces }

    /// Sends `text`; false when there is no connection or the queue is full.
    public func send(_ text: [UInt8]) -> Bool {
        guard core.send(text) else { return false }
        thread.hub.poke(core)
        return true
    }

    /// The next event; `nil` when there is none.
    public func next() -> ControlEvent? {
        let (event, resumes) = core.take()
        if resumes { thread.hub.poke(core) }
        return event
    }

    /// Sends what waits, says goodbye and connects no more. What has come can still be taken.
    public func close() {
        core.close()
        thread.hub.poke(core)
    }
}

/// The part of a client that its thread keeps alive.
private final class ClientCore: ControlEndpoint, @unchecked Sendable {
    // Safe to share: `state` is behind its mutex; what follows it belongs to the hub's thread.
    private struct State {
        var outgoing: TextQueue
        var events: [ControlEvent] = []
        var head = 0
        var waitingByteCount = 0
        var isOpen = false
        var isClosed = false
        var isPaused = false
        var address: SocketAddress?
        var learnedPlaces: [ControlPlace] = []
        /// Connections opened, and how many of them the owner has been told of.
        var openCount = 0, toldCount = 0
    }

    let wakeup: Wakeup
    private let url: ControlURL
    private let from: String?
    private let state: Mutex<State>

    private var random: PRNG
    private var targets: ControlTargets
    /// Looks the names of the next round up, since the hub's thread serves other connections too.
    private var lookup: BackgroundJob<[ControlPlace: [SocketAddress]]>?
    private var filter: (any ControlFilter)?
    /// When a target that has not answered is left for another.
    private var silenceDeadline: Instant?
    private var silenceTimeout: Nanoseconds?
    /// Why this side has aborted the connection.
    private var abandonment: String?
    private var isRedirecting = false
    private weak var hub: ControlHub?
    private var link: OpaquePointer?
    private var isConnecting = false
    private var wasPaused = false
    private var openedAt: Instant?
    private var hasBeenOpen = false
    private var retryAt: Instant? = .zero

    init(
        _ url: ControlURL, _ targets: ControlTargets, _ filter: (any ControlFilter)?, _ random: PRNG,
        _ sendLimit: Int, _ wakeup: Wakeup,
        _ from: String?
    ) {
        self.url = url
        self.filter = filter
        self.targets = targets
        self.random = random
        self.wakeup = wakeup
        self.from = from
        state = Mutex(State(outgoing: TextQueue(byteCountLimit: sendLimit)))
    }

    // MARK: Any thread

    var address: SocketAddress? { state.withLock { $0.address } }
    var learnedPlaces: [ControlPlace] { state.withLock { $0.learnedPlaces } }

    func send(_ text: [UInt8]) -> Bool {
        state.withLock { state in
            // What is meant for an earlier connection must not be the first message of this one.
            let isKnown = state.openCount == 1 || state.toldCount == state.openCount
            return state.isOpen && isKnown && !state.isClosed && state.outgoing.append(text)
        }
    }

    func close() { state.withLock { $0.isClosed = true } }

    func take() -> (ControlEvent?, resumes: Bool) {
        state.withLock { state in
            guard state.head < state.events.count else {
                state.events.removeAll(keepingCapacity: true)
                state.head = 0
                wakeup.drain()
                return (nil, false)
            }
            let event = state.events[state.head]
            state.head += 1
            if event == .connected { state.toldCount += 1 }
            if case .message(let text) = event { state.waitingByteCount -= text.count + 64 }
            let resumes = state.isPaused && state.waitingByteCount < ControlClient.receiveLimit / 2
            if resumes { state.isPaused = false }
            return (event, resumes)
        }
    }

    private func add(_ event: ControlEvent, _ state: inout State) {
        if state.head == state.events.count { wakeup.signal() }
        state.events.append(event)
    }

    // MARK: The hub's thread

    override func work(_ hub: ControlHub, now: Instant) -> Instant? {
        self.hub = hub
        let (isClosed, wantsToSend, isPaused) = state.withLock { state in
            (state.isClosed, !state.outgoing.isEmpty, state.isPaused)
        }
        if let link {
            if isPaused != wasPaused {
                wasPaused = isPaused
                cws_link_pause(link, isPaused ? 1 : 0)
            }
            if isClosed, !state.withLock({ $0.isOpen }) {
                cws_link_abort(link)
            } else if wantsToSend || isClosed {
                cws_link_wants_to_send(link)
            }
            if let due = silenceDeadline, due <= now, !isPaused { abandon("it does not answer") }
            return isPaused ? nil : silenceDeadline
        }
        if isConnecting { return nil }
        guard !isClosed, let retryAt else {
            hub.retire(self)
            return nil
        }
        if retryAt > now { return retryAt }
        guard let found = resolve(hub) else { return nil }
        let target = targets.next { found[$0] ?? [] }
        guard target.address != nil else {
            closed(1, isRefused: false, reason: "its name cannot be resolved")
            return self.retryAt
        }
        isConnecting = true
        silenceDeadline = targets.hasAlternative ? MonotonicClock.now + targets.attemptTimeout : nil
        let made = hub.connect(self, to: target, pin: url.pin, from: from, number: 1)
        // It may have failed already: then `closed` was called, and says when to try again.
        if isConnecting { link = made }
        return isConnecting ? silenceDeadline : self.retryAt
    }

    /// The addresses for the next attempt; `nil` until they are there, and then the hub is poked.
    private func resolve(_ hub: ControlHub) -> [ControlPlace: [SocketAddress]]? {
        let places = targets.placesToResolve
        let find: @Sendable () -> [ControlPlace: [SocketAddress]] = {
            Dictionary(places.map { ($0, $0.addresses()) }) { first, _ in first }
        }
        if places.allSatisfy({ SocketAddress($0.host, port: $0.port) != nil }) { return find() }
        lookup = lookup ?? BackgroundJob(name: "freshet-lookup", find) { hub.poke(self) }
        guard let found = lookup?.result else { return nil }
        lookup = nil
        return found
    }

    private func abandon(_ reason: String) {
        abandonment = reason
        silenceDeadline = nil
        if let link { cws_link_abort(link) }
    }

    /// False for a message that is not for the owner.
    private func passes(_ message: [UInt8]) -> Bool {
        if abandonment != nil { return false }
        let now = MonotonicClock.now
        let verdict = filter?.read(message, now: now) ?? .deliver
        switch verdict {
        case .deliver, .discard: break
        case .deliverAndWatch(let others, let timeout):
            targets.learn(others)
            silenceTimeout = timeout
            hub?.poke(self)
        case .redirect(let place):
            targets.redirect(to: place)
            isRedirecting = true
            abandon("")
        case .abandon(let reason): abandon(reason)
        }
        if verdict != .deliver, verdict != .discard {
            state.withLock { [learned = targets.learned] in $0.learnedPlaces = learned }
        }
        silenceDeadline = targets.hasAlternative && abandonment == nil ? silenceTimeout.map { now + $0 } : nil
        return abandonment == nil && verdict != .discard
    }

    override func end() { close() }

    override func opened(_ number: UInt32) {
        openedAt = MonotonicClock.now
        if filter == nil { silenceDeadline = nil }
        state.withLock { state in
            state.isOpen = true
            state.openCount += 1
            state.address = targets.current.address
            add(.connected, &state)
        }
    }

    override func received(_ number: UInt32, _ bytes: UnsafeRawBufferPointer) {
        let message = Array(bytes)
        guard passes(message) else { return }
        let isFull = state.withLock { state in
            if state.isClosed { return false }
            add(.message(message), &state)
            state.waitingByteCount += bytes.count + 64
            guard state.waitingByteCount >= ControlClient.receiveLimit, !state.isPaused else { return false }
            state.isPaused = true
            return true
        }
        // The link is paused by `work`: here it must not be.
        if isFull { hub?.poke(self) }
    }

    override func fill(
        _ number: UInt32, _ buffer: UnsafeMutableRawBufferPointer, isLast: inout Bool
    ) -> Int {
        state.withLock { state in
            if let piece = state.outgoing.read(into: buffer) {
                isLast = piece.isLast
                return piece.count
            }
            return Int(state.isClosed ? CWS_CLOSE : CWS_NOTHING)
        }
    }

    override func closed(_ number: UInt32, isRefused: Bool, reason: String) {
        let now = MonotonicClock.now
        let wasOpen = openedAt != nil
        let reason = abandonment ?? reason
        hasBeenOpen = hasBeenOpen || wasOpen
        // A certificate that nobody vouches for will be no better in a second.
        let isRefused = isRefused || !hasBeenOpen && isUntrusted(reason)
        link = nil
        isConnecting = false
        wasPaused = false
        let wait = targets.ended(after: now - (openedAt ?? now), &random)
        retryAt = isRefused ? nil : now + wait
        // A redirect is no news, and neither is one unreachable host of several.
        let isNews = isRefused || !isRedirecting && (wasOpen || targets.isRoundOver)
        let isExplained = wasOpen && abandonment == nil || isRefused && !isUntrusted(reason)
        (openedAt, abandonment, silenceDeadline, silenceTimeout, isRedirecting) = (nil, nil, nil, nil, false)
        state.withLock { state in
            state.isOpen = false
            state.outgoing = TextQueue(byteCountLimit: state.outgoing.byteCountLimit)
            state.isPaused = false
            if state.isClosed || !isNews { return }
            let told = isExplained ? reason : whyUnreachable(reason)
            add(isRefused ? .refused(reason: told) : .disconnected(reason: told), &state)
            if isRefused { state.isClosed = true }
        }
        hub?.poke(self)
    }

    /// True when the handshake failed by its content (SSL_ERROR_SSL is 1) and there is no pin to know the other side by.
    /// The first wording is that of libwebsockets up to 4.2.0; the second is that of later ones and of the shim.
    private func isUntrusted(_ reason: String) -> Bool {
        url.pin == nil && (reason.contains("SSL err 1:") || reason.hasPrefix("tls: "))
    }

    /// What a person is told when there was no connection at all. OpenSSL's words say nothing to one, and nearly always
    /// the certificate is the coordinator's own.
    private func whyUnreachable(_ reason: String) -> String {
        let place = "the coordinator at \(targets.current.place.host) port \(targets.current.place.port)"
        if isUntrusted(reason) {
            return "\(place) has an untrusted certificate; use its full join URL, with pin=…"
        }
        return "\(place) cannot be reached: \(reason)"
    }
}
