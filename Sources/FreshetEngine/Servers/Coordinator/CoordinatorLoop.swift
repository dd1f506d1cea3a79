internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetGateway
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetTrust
internal import FreshetWire
internal import Synchronization

/// What the coordinator's thread is made of, handed over to it.
struct CoordinatorStart: Sendable {
    let options: CoordinatorOptions
    let certificate: ControlCertificate
    let server: ControlServer
    let wakeup: Wakeup
    let board: CoordinatorBoard
    let cluster: (any Cluster)?

    /// Turns until it is stopped.
    func run() {
        do { try turn() } catch {
            server.close()
            options.reportFailure("the coordinator stops: \(error.message)")
        }
    }

    private func turn() throws(SystemCallError) {
        var poller = try Poller()
        try poller.add(server.descriptor, tag: 1)
        try poller.add(wakeup.number, tag: 2, onEdge: true)
        let reflectors = reflectors(&poller)
        let loop = CoordinatorLoop(self, reflectors)
        while !board.isStopping.load(ordering: .relaxed) {
            let deadline = loop.turn(MonotonicClock.now)
            let count = try poller.wait(until: deadline)
            for index in 0..<count where poller[index].tag >= CoordinatorStart.reflectorTag {
                reflectors[Int(poller[index].tag - CoordinatorStart.reflectorTag)].read()
            }
        }
        loop.stop()
    }

    /// The first reflector's tag, below which others are.
    private static let reflectorTag: UInt64 = 16

    private func reflectors(_ poller: inout Poller) -> [ReflectorPort] {
        guard let address = try? options.listenAddress(), let key = reflectorKey else { return [] }
        let reflectors = ReflectorPort.open(
            behind: address.with(port: UInt16(clamping: server.port)), key: key)
        for (index, reflector) in reflectors.enumerated() {
            let isWatched: Void? = try? poller.add(
                reflector.number, tag: CoordinatorStart.reflectorTag + UInt64(index))
            if isWatched == nil { return [] }
        }
        return reflectors
    }

    /// The key of the reflectors' cookies: the same after a restart.
    var reflectorKey: SipKey? {
        (try? certificate.derivedKey(label: "mirrors")).map { SipKey(low: $0.low, high: $0.high) }
    }
}

/// The coordinator's thread: takes what comes on connections to the stream's state machine, and sends what that says.
final class CoordinatorLoop {
    private struct Connection {
        var address: PeerAddress
        var stream: CoordinatedStream?
        /// When it must have joined.
        var deadline: Instant
    }

    private let start: CoordinatorStart
    private let server: ControlServer
    private let access: AccessControl
    private let reflectorPorts: [UInt16]
    /// `nil` for a coordinator on its own.
    private let router: StreamRouter?
    private var random: PRNG
    private var streams: [String: CoordinatedStream] = [:]
    /// By the name of a stream that has trees of renditions.
    private var ladders: [String: RenditionLadder] = [:]
    private var ladderDeadline = Instant.zero
    /// The service's sites, as the trees know them.
    private var sites = SiteTable.empty
    private var connections: [UInt32: Connection] = [:]
    /// Connections in the order of their coming that have not joined; some may have by now.
    private var unjoined: [(number: UInt32, deadline: Instant)] = []
    private var unjoinedHead = 0

    /// How long a connection may be open without having joined.
    private static let joinLimit = Nanoseconds.seconds(10)
    /// How long an empty stream is remembered.
    private static let emptyLimit = Nanoseconds.seconds(60)
    /// Events taken before the state machines have their turn.
    private static let eventsPerTurn = 1_024

    init(_ start: CoordinatorStart, _ reflectors: [ReflectorPort]) {
        self.start = start
        reflectorPorts = reflectors.map(\.port)
        server = start.server
        access = AccessControl(start.options, start.certificate)
        router = start.cluster.map { StreamRouter($0, server: start.server) }
        random = PRNG(seed: start.options.seed)
    }

    /// Takes what has come and does what is due; when to call again at the latest.
    func turn(_ now: Instant) -> Instant? {
        followCluster(now)
        followSites(now)
        var isDry = false
        for _ in 0..<CoordinatorLoop.eventsPerTurn where !isDry {
            if let event = server.next() { take(event, now) } else { isDry = true }
        }
        dropIdle(now)
        var deadline = unjoinedHead < unjoined.count ? unjoined[unjoinedHead].deadline : nil
        deadline = earliest(deadline, offerRenditions(now))
        for stream in streams.values {
            if let due = stream.coordinator.nextDeadline, due <= now { stream.coordinator.advance(to: now) }
            drain(stream, now)
            deadline = earliest(deadline, stream.coordinator.nextDeadline)
            if let since = stream.emptySince {
                deadline = earliest(deadline, since + CoordinatorLoop.emptyLimit)
            }
        }
        forgetEmpty(now)
        publish()
        if start.options.isMonitored { deadline = earliest(deadline, summarise(now)) }
        while let request = start.board.pageRequests.withLock({ $0.popLast() }) {
            request.fulfil(from: streams, cluster: router?.state, now)
        }
        return isDry ? earliest(deadline, router?.nextDeadline) : now
    }

    /// Applies a reload of the service's sites to the members that are there.
    private func followSites(_ now: Instant) {
        guard let current = start.options.sites?.current, current !== sites else { return }
        sites = current
        for stream in streams.values { stream.renameSites(by: current.id, now: now) }
    }

    /// Keeps the lists of renditions current, and returns when that is due again.
    private func offerRenditions(_ now: Instant) -> Instant? {
        if ladders.isEmpty { return nil }
        if now < ladderDeadline { return ladderDeadline }
        let families = Dictionary(grouping: streams.values, by: \.baseName)
        for name in ladders.keys {
            ladders[name]?.update(families[name] ?? [], now: now)
            if families[name]?.contains(where: { $0.rendition != .source }) != true { ladders[name] = nil }
        }
        ladderDeadline = now + RenditionLadder.interval
        return ladderDeadline
    }

    /// Drops the streams that have gone to other coordinators, and admits the clients that have waited for one.
    private func followCluster(_ now: Instant) {
        guard let router else { return }
        for name in router.update(now: now, isInUse: { streams[$0] != nil || ladders[$0] != nil }) {
            handOver(name, now)
        }
        for (number, texts) in router.settle(now: now) {
            for text in texts where connections[number] != nil { take(text, from: number, now) }
        }
    }

    private func handOver(_ name: String, _ now: Instant) {
        for tree in streams.values where tree.baseName == name {
            streams[tree.name] = nil
            for number in tree.connections {
                connections[number] = nil
                router?.sendOn(number, of: name, isMember: true, now: now)
            }
        }
    }

    /// Tells everybody that the coordinator goes, and where their streams have gone.
    func stop() {
        if let router {
            router.resign(Set(streams.values.filter { !$0.isEmpty }.map(\.baseName)).sorted())
            for name in Set(streams.values.map(\.baseName)) { handOver(name, MonotonicClock.now) }
        }
        for number in connections.keys { server.close(number, reason: "the coordinator stops") }
    }

    private func take(_ event: ControlServerEvent, _ now: Instant) {
        switch event {
        case .opened(let number, let from):
            let deadline = now + CoordinatorLoop.joinLimit
            connections[number] = Connection(address: PeerAddress(from), deadline: deadline)
            unjoined.append((number, deadline))
        case .message(let number, let text):
            if connections[number] != nil { take(text, from: number, now) }
        case .closed(let number):
            router?.forget(number)
            guard let gone = connections.removeValue(forKey: number), let stream = gone.stream else { return }
            stream.disconnected(number, now: now)
        case .httpGet(let number, let path, let query):
            let page = page(path, query, now)
            server.answer(number, status: page.status, json: page.body)
        }
    }

    private func take(_ text: [UInt8], from number: UInt32, _ now: Instant) {
        if router?.holds(text, from: number) == true { return }
        if let stream = connections[number]?.stream, stream.directory.clients[number] != nil {
            guard let message = try? DirectoryMessage.parse(text.span.bytes) else {
                return refuse(number, "an idle connection carries 'holds' and 'locate'")
            }
            router?.acknowledge(number)
            return stream.receive(message, from: number, now: now)
        }
        let message: ControlMessage
        do throws(JSONError) { message = try ControlMessage(parsing: text.span.bytes) } catch {
            return refuse(number, error.description)
        }
        if case .inspect(let request) = message { return inspect(request, number, now) }
        guard let connection = connections[number] else { return }
        if let stream = connection.stream {
            // Only a connection's first join has passed the access check.
            if case .join = message { return }
            if case .report = message { router?.acknowledge(number) }
            stream.coordinator.receive(message, from: number, observed: connection.address, now: now)
            return drain(stream, now)
        }
        guard case .join(var join) = message else {
            return refuse(number, "the first message of a connection is 'join' or 'inspect'")
        }
        let found = streams[join.stream] ?? newStream(named: join.stream)
        if let reason = access.refusal(of: &join, to: found) { return refuse(number, reason) }
        guard let stream = found else {
            return refuse(number, "there is no stream '\(join.stream)' here")
        }
        if router?.admits(number, to: stream.baseName, features: join.features, isJoining: true, text: text)
            == false
        {
            return
        }
        guard join.site.isEmpty || SiteTable.isName(join.site) else {
            return refuse(number, SiteTable.nameRule)
        }
        sites.complete(&join, from: connection.address)
        connections[number]?.stream = stream
        if let welcome = stream.admit(join, on: number, observed: connection.address, now: now) {
            let message = ControlMessage.welcome(welcome)
            server.send(
                (router?.stamped(message, of: stream.baseName, for: number) ?? message).text, to: number)
        }
        // A stream begins with the first who is let in: those who are refused leave nothing behind.
        if streams[stream.name] == nil, !stream.coordinator.isDeserted || join.idle != nil {
            guard makeSpace(for: join.idle == nil ? join.role : .viewer, in: stream) else {
                return server.close(number, reason: "there are too many streams here; try again later")
            }
            streams[stream.name] = stream
            if stream.rendition != .source {
                ladders[stream.baseName] = ladders[stream.baseName] ?? RenditionLadder()
            }
        }
        drain(stream, now)
    }

    /// True when there is space for one more stream, if need be in place of another: the one that has been empty for
    /// longest, or else, for a source, one that never had any. Whoever is thrown out with it may come back.
    private func makeSpace(for role: JoinMessage.Role, in new: CoordinatedStream) -> Bool {
        // The trees of a stream's renditions count as one. Viewers may name some that are not sent.
        let family = streams.values.filter { $0.baseName == new.baseName }
        if (1..<3 * Rendition.countLimit).contains(family.count) { return true }
        if family.isEmpty, Set(streams.values.map(\.baseName)).count < start.options.streamLimit {
            return true
        }
        let candidates = family.isEmpty ? Array(streams.values) : family
        var spare = candidates.filter(\.isEmpty).min { first, second in
            (first.emptySince ?? .distantFuture) < (second.emptySince ?? .distantFuture)
        }
        if spare == nil, role == .source { spare = candidates.first { $0.coordinator.epoch == 0 } }
        guard let spare else { return false }
        for number in spare.connections { server.close(number, reason: "other streams need the room") }
        streams[spare.name] = nil
        return true
    }

    /// Tells the client why, in a message that all versions know and in the close, and ends the connection.
    private func refuse(_ number: UInt32, _ reason: String) {
        server.send(ControlMessage.leave(LeaveMessage(reason: reason)).text, to: number)
        server.close(number, reason: reason, isRefusal: true)
    }

    /// A stream that nobody is in yet; `nil` where there may be none called `name`.
    private func newStream(named tree: String) -> CoordinatedStream? {
        // The trees of renditions have their stream's keys, so that a member of one can prove itself to the others.
        let (options, name) = (start.options, Rendition.split(tree: tree).stream)
        let isKnown = options.streamNames.isEmpty || options.streamNames.contains(name)
        var token = options.endsAdmissionWithToken && !options.token.isEmpty ? " for \(options.token)" : ""
        // Closing a channel ends the admissions from the time when it was open.
        if let channel = options.closedChannel { token += " in \(channel)" }
        guard isKnown, !name.isEmpty,
            let key = try? start.certificate.derivedKey(label: "tickets of \(name)\(token)"),
            let sourceToken = try? options.sourceToken(of: name, start.certificate)
        else { return nil }
        var configuration = options.tree
        configuration.stream = tree
        configuration.token = ""
        configuration.sourceToken = sourceToken
        if let key = start.reflectorKey {
            configuration.mirrorPorts = reflectorPorts
            configuration.mirrorKey = key
        }
        // Minutes of the wall clock: after a restart the key period is not less than before.
        configuration.firstEra = UInt32(truncatingIfNeeded: WallTime.now.nanoseconds / 60_000_000_000)
        let coordinator = Coordinator(
            configuration: configuration, key: SipKey(low: key.low, high: key.high),
            random: PRNG(seed: random.next()))
        let stream = CoordinatedStream(name: tree, coordinator)
        stream.coordinatorAddress = router?.state.own.address
        return stream
    }

    private func drain(_ stream: CoordinatedStream, _ now: Instant) {
        for (number, message) in stream.takeDirectoryOutput(now: now) {
            server.send(DirectoryMessage.holders(message).text, to: number)
        }
        while router?.mayDirect != false, let output = stream.coordinator.nextMessage() {
            let message = router?.stamped(output.message, of: stream.baseName, for: output.connection)
            // Who was removed because it did not answer may come back: only the connection ends.
            if !output.closes || output.isFinal {
                server.send((message ?? output.message).text, to: output.connection)
            }
            guard output.closes, case .leave(let leave) = output.message else { continue }
            server.close(output.connection, reason: leave.reason, isRefusal: output.isFinal)
        }
    }

    private func dropIdle(_ now: Instant) {
        while unjoinedHead < unjoined.count {
            let first = unjoined[unjoinedHead]
            let hasJoined =
                connections[first.number].map { $0.stream != nil || $0.deadline != first.deadline } ?? true
            guard hasJoined || first.deadline <= now else { break }
            if !hasJoined { server.close(first.number, reason: "it said nothing for ten seconds") }
            unjoinedHead += 1
        }
        if unjoinedHead > 1_024 {
            unjoined.removeFirst(unjoinedHead)
            unjoinedHead = 0
        }
    }

    private func forgetEmpty(_ now: Instant) {
        for stream in streams.values {
            if !stream.isEmpty {
                stream.emptySince = nil
            } else if let since = stream.emptySince {
                if now - since >= CoordinatorLoop.emptyLimit { streams[stream.name] = nil }
            } else {
                stream.emptySince = now
            }
        }
    }

    private func publish() {
        var counts: [String: CoordinatorBoard.Counts] = [:]
        for stream in streams.values where stream.coordinator.memberCount > 0 || stream.viewerCount > 0 {
            var sum = counts[stream.baseName] ?? CoordinatorBoard.Counts(members: 0, viewers: 0)
            sum.members += stream.coordinator.memberCount
            sum.viewers += stream.viewerCount
            if ladders[stream.baseName] != nil {
                sum.renditions[stream.rendition] = RenditionCounts(
                    viewers: stream.viewerCount, switches: stream.switchCount,
                    kilobits: Int(stream.coordinator.streamKilobits))
            }
            counts[stream.baseName] = sum
        }
        start.board.counts.withLock { if $0 != counts { $0 = counts } }
    }

    // MARK: Looking at it

    /// Renews the summary when that is due, and returns when it is due again.
    private func summarise(_ now: Instant) -> Instant {
        let due = start.board.summary.withLock { $0.madeAt } + CoordinatorSummary.interval
        if now < due { return due }
        let sorted = streams.values.sorted { $0.name < $1.name }.map(CoordinatorSummary.Stream.init)
        let summary = CoordinatorSummary(streams: sorted, cluster: router?.state, madeAt: now)
        start.board.summary.withLock { $0 = summary }
        return now + CoordinatorSummary.interval
    }

    private func inspect(_ request: InspectMessage, _ number: UInt32, _ now: Instant) {
        if let reason = access.refusal(of: request.token, stream: request.stream, role: .inspect) {
            return refuse(number, reason)
        }
        connections[number]?.deadline = now + .seconds(30)
        unjoined.append((number, now + .seconds(30)))
        let text = ControlMessage.inspect(request).text
        if router?.admits(
            number, to: request.stream, features: request.features, isJoining: false, text: text) == false
        {
            return
        }
        server.send(StreamPage.stream(request.stream, among: streams, now), to: number)
    }

    private func page(_ path: String, _ query: String, _ now: Instant) -> (status: Int, body: [UInt8]) {
        if path == "/promise", let router { return (200, router.promisePage()) }
        let token = query.split(separator: "&").first { $0.hasPrefix("token=") }?.dropFirst(6) ?? ""
        let name = String(path.dropFirst("/streams/".count))
        if let reason = access.refusal(
            of: ControlURL.plain(token) ?? "", stream: Rendition.split(tree: name).stream, role: .inspect)
        {
            return (403, StreamPage.error("\(reason); ask for the page with ?token=…"))
        }
        if path == "/streams" {
            return (200, StreamPage.list(streams.values.sorted { $0.name < $1.name }, cluster: router?.state))
        }
        guard path.hasPrefix("/streams/") else {
            return (404, StreamPage.error("there are /streams and /streams/NAME here"))
        }
        guard streams[name] != nil else {
            if case .elsewhere(let address)? = router?.state.route(name, now: now) {
                return (421, StreamPage.error("the stream's coordinator is at \(address)"))
            }
            return (404, StreamPage.error("there is no stream '\(name)' here"))
        }
        return (200, StreamPage.stream(name, among: streams, now))
    }
}

extension PeerAddress {
    /// The address as the tree's messages know it.
    init(_ address: SocketAddress) {
        let bytes = address.ipBytes
        if bytes.count == 4 {
            self.init(v4: bytes.reduce(0) { $0 << 8 | UInt32($1) }, port: address.port)
        } else {
            let high = bytes[..<8].reduce(0) { $0 << 8 | UInt64($1) }
            self.init(high: high, low: bytes[8...].reduce(0) { $0 << 8 | UInt64($1) }, port: address.port)
        }
    }
}
