internal import FreshetCore
internal import FreshetWire

/// Gives a stream in order, from the tree and from caches: runs a ``StreamFetcher`` for one epoch after the other, and
/// connects it to the directory, the holders and the member's own cache.
final class FeedReceiver {
    /// The least playout delay of a stream that comes by TCP.
    private static let feedLatency = Nanoseconds.seconds(1)
    /// After so long without a packet from the tree, the live stream is fetched too.
    private static let silenceTimeout = Nanoseconds.seconds(2)
    /// How often answers are looked for while a request is open, and otherwise.
    private static let busyInterval = Nanoseconds.milliseconds(10)
    private static let idleInterval = Nanoseconds.milliseconds(50)

    /// The member takes the live stream from its tree. Otherwise that is fetched too.
    var isTreeActive: Bool
    /// All has been given.
    private(set) var isFinished = false
    /// When ``run(into:context:)`` is due.
    private(set) var deadline = Instant.zero
    /// When the last packet came, or was ready to be given.
    private(set) var lastProgress: Instant?
    private let options: FetchPlan
    private let stays: Bool
    private let member: CacheMember
    private let connection: any FeedLink
    /// Verifies what is fetched of a signed stream.
    private let authenticator: Authenticator?
    private var fetcher: StreamFetcher?
    /// The open request went to the member's own cache.
    private var readsOwnCache = false
    /// The epochs that wait for their turn, each with its newest packet in the member's own cache, and its last.
    private var waiting: [(epoch: UInt32, stored: Int64?, last: Int64?)] = []
    /// The epochs that have had their turn, the last few.
    private var begun: [UInt32] = []
    /// The member was there before the stream began.
    private var wasEarly = false
    /// The tree has brought a packet.
    private var hasLive = false
    /// A packet of some epoch has been given.
    private var hasDelivered = false
    /// No further epoch will come.
    private var isLastEpoch = false
    /// When the member came to the live stream.
    private let joinedAt: Instant
    private var lastLive: Instant
    private var advanceDeadline = Instant.zero
    private var locateDeadline = Instant.zero
    private var hasReportedUnserved = false
    private var pacer = ReplayPacer()

    /// A receiver that `stays` goes on with the next epoch after one that has ended.
    init(
        _ options: FetchPlan, stays: Bool, authentication: Authenticator.Configuration?, member: CacheMember,
        link: any FeedLink, now: Instant
    ) {
        authenticator = authentication.map { Authenticator($0, latency: .zero) }
        (self.options, self.stays, self.member, connection) = (options, stays, member, link)
        isTreeActive = options.transport != .tcp
        (joinedAt, lastLive) = (now, now)
    }

    /// Closes the connection to the holder.
    func close() {
        connection.close()
        member.state.reader = nil
    }

    // MARK: The tree

    /// The stream was over before the tree brought a packet, and no other is waited for.
    var isPastOnly: Bool { options.from != nil && !stays && !hasLive && fetcher?.last != nil }

    /// The latest epoch has not ended.
    var isLive: Bool { waiting.last.map { $0.last == nil } ?? (fetcher != nil && fetcher?.last == nil) }

    /// All that has come has been given, so the tree's packets may go out directly from now on.
    var isCaughtUp: Bool { waiting.isEmpty && fetcher?.isCaughtUp != false }

    /// True while packets of `epoch` may still be given.
    func isAwaiting(_ epoch: UInt32) -> Bool {
        fetcher?.epoch == epoch || waiting.contains { $0.epoch == epoch }
    }

    /// The tree does not deliver `epoch`. Unless it has begun here, it begins at `start`.
    func follow(_ epoch: UInt32, from start: StreamFetcher.Start, now: Instant) {
        isTreeActive = false
        guard fetcher == nil, !begun.contains(epoch) else { return note(epoch, live: nil, now: now) }
        begin(epoch, begun.isEmpty ? options.from ?? start : start, isLate: start != .earliest, now: now)
    }

    /// A packet came from the tree.
    func takeLive(_ packet: borrowing Packet, now: Instant) {
        let (epoch, number) = (packet.info.ssrc, packet.info.extendedSequence)
        (lastLive, lastProgress, hasLive) = (now, now, true)
        if fetcher?.epoch != epoch { note(epoch, live: number, now: now) }
        var mustStore = !begun.contains(epoch)
        if fetcher?.epoch == epoch {
            mustStore = fetcher?.takeLive(packet.bytes, packet.info, now: now) ?? false
        } else if let index = waiting.firstIndex(where: { $0.epoch == epoch }) {
            waiting[index].stored = max(waiting[index].stored ?? number, number)
        }
        member.store(packet)
        if mustStore, !member.configuration.isStoring {
            member.cache?.store(packet.bytes, epoch: epoch, number: number)
        }
    }

    /// The tree says that `epoch` ends with packet `last`.
    func end(_ epoch: UInt32, at last: Int64, now: Instant) {
        if fetcher?.epoch == epoch { fetcher?.end(at: last, now: now) }
        if let index = waiting.firstIndex(where: { $0.epoch == epoch }) { waiting[index].last = last }
    }

    /// The tree has been left. Without a live packet, only the past is left to fetch.
    func endTree() {
        if fetcher == nil, !stays, options.from == nil, options.transport != .tcp { isLastEpoch = true }
    }

    /// The user asks to end: what has come is given, and nothing more is fetched.
    func stop(now: Instant) {
        isLastEpoch = true
        if options.isPaced { (fetcher, waiting) = (nil, []) }
        fetcher?.abandon(now: now)
    }

    // MARK: Epochs

    /// `epoch` exists. If it is new, the one before has ended.
    private func note(_ epoch: UInt32, live number: Int64?, now: Instant) {
        guard !begun.contains(epoch), !waiting.contains(where: { $0.epoch == epoch }), !isLastEpoch else {
            return
        }
        guard fetcher == nil else {
            // A source that restarts goes on with its programme. One that comes after the end sends another.
            guard stays || !waiting.isEmpty || fetcher?.last == nil else { return }
            if waiting.isEmpty { fetcher?.end(at: nil, now: now) }
            return waiting.append((epoch, nil, nil))
        }
        guard !wasEarly, begun.isEmpty else { return begin(epoch, .earliest, isLate: false, now: now) }
        begin(
            epoch, options.from ?? number.map { .live($0) } ?? .back(now - joinedAt), isLate: true, now: now)
    }

    private func begin(_ epoch: UInt32, _ start: StreamFetcher.Start, isLate: Bool, now: Instant) {
        var configuration = StreamFetcher.Configuration()
        (configuration.latency, configuration.gapTimeout) = (options.latency, options.gapTimeout)
        configuration.hasStore = member.cache != nil
        configuration.isLate = isLate && (options.from != nil || !isTreeActive)
        configuration.returnsToLive = !options.mergesTree
        fetcher = StreamFetcher(epoch: epoch, start: start, configuration, now: now)
        begun = begun.suffix(15) + [epoch]
        (lastLive, pacer, advanceDeadline) = (max(lastLive, now), ReplayPacer(), .zero)
        // The answer has the epoch's first number and its end.
        member.directory.send(.locate(epoch: epoch, from: 0))
    }

    private func finishEpoch(context: inout StageContext) throws(StageError) {
        let now = context.now
        if let fetcher {
            guard fetcher.isComplete else { return }
            hasDelivered = hasDelivered || fetcher.hasDelivered
            if !hasDelivered, !context.isStopping, !stays, waiting.isEmpty, options.from != nil {
                throw .failure("the stream is over, and no peer has served any of it")
            }
            if waiting.isEmpty, !stays { isLastEpoch = true }
            connection.close()
            self.fetcher = nil
        }
        guard !waiting.isEmpty else { return isFinished = isLastEpoch }
        let next = waiting.removeFirst()
        begin(next.epoch, .earliest, isLate: false, now: now)
        if let stored = next.stored { fetcher?.noteStored(through: stored, now: now) }
        if next.last != nil || !waiting.isEmpty || isLastEpoch { fetcher?.end(at: next.last, now: now) }
    }

    // MARK: The directory

    /// Takes a message of the directory.
    func take(_ message: HoldersMessage, now: Instant) throws(StageError) {
        let (isFirst, hasTree) = (begun.isEmpty, options.transport != .tcp)
        if isFirst, message.epoch == 0 || message.hasEnded && options.from == nil {
            wasEarly = true
            if message.hasEnded, !message.awaitsNext, !hasTree, !stays {
                throw .failure("the stream is over; --from start plays what peers hold of it")
            }
            return
        }
        // A coordinator that has restarted knows of no stream, however long that has run.
        if let age = message.ageMilliseconds, now - .milliseconds(age) < joinedAt { wasEarly = false }
        if message.epoch != 0, !message.hasEnded || isFirst,
            options.from != nil || !hasTree || wasEarly || !isFirst
        {
            if message.hasEnded, options.from != nil { wasEarly = false }
            note(message.epoch, live: nil, now: now)
        }
        guard fetcher?.epoch == message.epoch else { return }
        fetcher?.take(message, now: now)
        advanceDeadline = .zero
    }

    /// A seed that comes later is not announced.
    private func lookForEpoch(now: Instant) {
        guard fetcher == nil, options.from != nil || !isTreeActive, member.directory.isConnected,
            now >= locateDeadline
        else { return }
        locateDeadline = now + .seconds(1)
        member.directory.send(.locate(epoch: 0, from: 0))
    }

    // MARK: The holders

    private func readAnswers(context: inout StageContext) {
        while let event = connection.next() {
            guard !readsOwnCache else { continue }
            switch event {
            case .message(let message): take(answer: message, context: &context)
            case .failed(let text): fetcher?.fail(text, now: context.now)
            }
            advanceDeadline = .zero
        }
        for message in member.cache?.takeAnswers() ?? [] where readsOwnCache {
            take(answer: message, context: &context)
            advanceDeadline = .zero
        }
    }

    private func take(answer message: [UInt8], context: inout StageContext) {
        guard fetcher?.isBusy == true else { return }
        let now = context.now
        let span = message.span
        let bytes = unsafe span.bytes
        guard message.first == 0 else {
            guard let done = try? FeedDone(parsing: bytes) else {
                fetcher?.fail("sends messages that cannot be read", isLiar: true, now: now)
                return
            }
            let isAlone = !member.directory.isConnected && fetcher?.isFollowing == true
            fetcher?.take(done, isAlone: isAlone, now: now)
            return
        }
        var offset = 0
        while offset < message.count {
            guard let record = FeedRecord(parsing: bytes, at: offset),
                take(bytes.extracting(record.packet), number: record.number, context: &context)
            else {
                context.counters.add(.malformed)
                fetcher?.fail("sends packets that are not the stream's", isLiar: true, now: now)
                return
            }
            offset = record.packet.upperBound
        }
    }

    /// Takes a fetched packet; false when it is not what was requested.
    private func take(_ packet: RawSpan, number: Int64, context: inout StageContext) -> Bool {
        guard packet.byteCount <= context.pool.slotByteCount - context.pool.headroomByteCount,
            let header = RTPHeader(parsing: packet), fetcher?.isWanted(header, number: number) == true
        else { return false }
        if let authenticator {
            guard SignatureExtension(parsing: packet)?.sequence == number,
                authenticator.admits(packet, from: nil, as: .source, context: &context)
            else { return false }
        }
        var info = PacketInfo()
        (info.extendedSequence, info.sourceWraps) = (number, 0)
        (info.ssrc, info.rtpTimestamp) = (header.ssrc, header.timestamp)
        info.flags = header.marker ? [.hasSequence, .hasMarker] : .hasSequence
        info.headerByteCount = UInt16(truncatingIfNeeded: header.headerByteCount)
        fetcher?.takeFetched(packet, info, now: context.now, counters: &context.counters)
        lastProgress = context.now
        guard !readsOwnCache, member.configuration.isStoring else { return true }
        member.cache?.store(packet, epoch: header.ssrc, number: number)
        if fetcher?.isFollowing == true, fetcher?.last == nil { member.state.live = header.ssrc }
        return true
    }

    private func act(context: inout StageContext) {
        while let action = fetcher?.nextAction() {
            switch action {
            case .locate(let from): member.directory.send(.locate(epoch: fetcher?.epoch ?? 0, from: from))
            case .hangUp: connection.close()
            case .notice(let text): context.report(.notice(text))
            case .fetch(let holder, let request):
                readsOwnCache = holder == nil
                if let holder { connection.send(request, to: holder) } else { member.cache?.fetch(request) }
            }
        }
    }

    // MARK: A turn

    /// Does all there is to do now, and gives what is in order. One slot of `output` stays free.
    func run(into output: inout PacketBatch, context: inout StageContext) throws(StageError) {
        let now = context.now
        if now >= deadline {
            lookForEpoch(now: now)
            readAnswers(context: &context)
            act(context: &context)
        }
        if now >= min(deadline, advanceDeadline), !context.isStopping { try judge(context: &context) }
        let due = give(into: &output, context: &context)
        if now >= advanceDeadline {
            advanceDeadline = now + FeedReceiver.idleInterval
            let isSilent = now - lastLive >= max(FeedReceiver.silenceTimeout, options.latency)
            fetcher?.isFollowing = !isTreeActive || isSilent
            fetcher?.advance(to: now)
            act(context: &context)
        }
        try finishEpoch(context: &context)
        member.state.reader = fetcher == nil ? nil : (fetcher?.epoch ?? 0, fetcher?.next ?? 0)
        member.run(context: &context)
        let next = now + (fetcher?.isBusy == true ? FeedReceiver.busyInterval : FeedReceiver.idleInterval)
        deadline = min(deadline > now ? deadline : next, next, due ?? next)
    }

    /// Says when nobody serves.
    private func judge(context: inout StageContext) throws(StageError) {
        let now = context.now
        if fetcher?.ready != nil { lastProgress = now }
        guard !hasReportedUnserved, fetcher?.hasDelivered == false, fetcher?.isUnserved(now: now) == true,
            member.directory.isConnected
        else { return }
        hasReportedUnserved = true
        let text = "no peer serves this stream; start its source or a relay with --cache DIR --serve :7410"
        let needsPast = options.from != nil && !wasEarly && begun.count == 1
        let isStored = member.cache?.holdings.contains { $0.epoch == fetcher?.epoch } == true
        if needsPast, !member.configuration.hasFolder || !isStored { throw .failure(text) }
        if needsPast || !isTreeActive { context.report(.notice(text)) }
    }

    /// Gives the packets that are due, and returns when more will be.
    private func give(into output: inout PacketBatch, context: inout StageContext) -> Instant? {
        let now = context.now
        var hasGiven = false
        while let info = fetcher?.ready {
            let due = options.isPaced ? pacer.due(info.rtpTimestamp, now: now) : now
            guard due <= now else { return hasGiven ? now : due }
            guard output.freeCount > 1, var packet = context.allocate() else {
                return hasGiven ? now : now + FeedReceiver.busyInterval
            }
            fetcher?.pop(into: &packet)
            packet.info.arrival = due
            if options.isPaced { packet.info.flags.remove(.isRetransmission) }
            if !isTreeActive, !options.isPaced {
                let latency = max(options.latency, FeedReceiver.feedLatency)
                packet.info.latencyMilliseconds = UInt16(clamping: latency.count / 1_000_000)
            }
            output.append(packet)
            hasGiven = true
        }
        return hasGiven ? now : nil
    }
}
