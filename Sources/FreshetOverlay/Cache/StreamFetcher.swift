package import FreshetCore
package import FreshetWire

/// Puts one epoch together, in order, from live packets and from caches.
///
/// Live packets come from the tree. A packet that is still missing when the tree's retransmission has had its time is
/// fetched from a holder, one request at a time. A live packet that is too far ahead to wait in memory is left to the
/// member's own cache, which is asked like any holder. A gap that nobody fills is skipped after `gapTimeout`.
package struct StreamFetcher {
    /// Where in the epoch to begin.
    package enum Start: Equatable {
        /// With the first live packets, one of which has this number.
        case live(Int64)
        /// With this packet; those before it have been given out by another path.
        case at(Int64)
        /// With the earliest packet that anybody holds.
        case earliest
        /// With the last keyframe that is at least this old.
        case back(Nanoseconds)
    }

    /// A fetcher's parameters.
    package struct Configuration {
        /// How long the tree's retransmission is given for a packet.
        package var latency = Nanoseconds.milliseconds(200)
        /// How long a gap that nobody fills is waited for.
        package var gapTimeout = Nanoseconds.seconds(60)
        /// The member has a cache of its own to ask.
        package var hasStore = false
        /// The epoch was under way before the member came, so its holders are listed already.
        package var isLate = false
        /// A member that falls behind all holders goes on at the newest keyframe, not at their oldest packet.
        package var returnsToLive = false

        /// The defaults.
        package init() {}
    }

    /// What the owner is to do.
    package enum Action: Equatable {
        /// Ask the coordinator who holds the epoch from this packet on.
        case locate(from: Int64)
        /// Send a request to this holder, or to the member's own cache.
        case fetch(Holder?, FeedRequest)
        /// Close the connection to the holder.
        case hangUp
        /// Tell the user.
        case notice(String)
    }

    private struct OpenRequest {
        let holder: Holder?
        let request: FeedRequest
        var wanted: RangeSet<Int64>
        /// The newest packet that the holder should have had when it was asked.
        let due: Int64
        var deadline: Instant
        var receivedCount = 0
    }

    /// A holder has stalled when it sends neither ``progressCount`` packets nor `done` for so long.
    private static let stallTimeout = Nanoseconds.seconds(2)
    private static let progressCount = 8
    /// A request for packets that are still to come lasts so long.
    private static let followInterval = Nanoseconds.seconds(1)
    /// How long holders get to appear in the coordinator's list.
    private static let listingTimeout = Nanoseconds.seconds(3)
    /// How often the list is renewed in any case: the coordinator may be gone when it is needed.
    private static let listInterval = Nanoseconds.seconds(5)
    /// How long a request is held back for a new list.
    private static let listAnswerTimeout = Nanoseconds.milliseconds(300)
    /// So long a silent coordinator and failing peers are taken for this member's own outage.
    private static let outageTimeout = Nanoseconds.seconds(30)
    /// Requests end at multiples of this, so that a slow reader causes few of them.
    private static let requestGrain: Int64 = 1024

    /// The stream's SSRC.
    package let epoch: UInt32
    /// No live packets come, so those that are still to come are fetched too.
    package var isFollowing = false
    /// The epoch's last packet, once that is known.
    package private(set) var last: Int64?
    /// A packet has been given out.
    package private(set) var hasDelivered = false
    private let configuration: Configuration
    private let began: Instant
    private var window: AssemblyWindow
    private var table: HolderTable
    private var progress = StreamProgress()
    private var open: OpenRequest?
    /// How far back a keyframe is being looked for, and since when.
    private var seek: (back: Nanoseconds, since: Instant)?
    /// The keyframe that was found.
    private var sought: Int64?
    /// Until then earlier live packets may still come.
    private var openingDeadline: Instant?
    /// The oldest and the newest packet that came from the tree or the member's own cache.
    private var own: ClosedRange<Int64>?
    /// The newest packet that has come by any path.
    private var newest: Int64 = -1
    /// The epoch's first packet, if the coordinator knows it.
    private var first: Int64?
    private var lastFetch = Instant.zero
    private var lastLocate: Instant?
    /// When the list of holders came, and since when a newer one has been waited for.
    private var listedAt = Instant.zero, unansweredSince: Instant?
    private var isConnected = false
    private var isAbandoned = false
    /// The gap that the user has been told of.
    private var announcedGap: Int64?
    private var actions: [Action] = []

    /// A fetcher of `epoch` that has nothing yet.
    package init(epoch: UInt32, start: Start, _ configuration: Configuration, now: Instant) {
        self.epoch = epoch
        self.configuration = configuration
        began = now
        table = HolderTable(hasStore: configuration.hasStore)
        window = AssemblyWindow(next: 0)
        switch start {
        case .earliest: break
        case .back(let duration): seek = (duration, now)
        case .at(let number):
            window.skip(to: number)
            (hasDelivered, newest) = (true, number - 1)
        case .live(let number):
            window.skip(to: number - StreamFetcher.requestGrain)
            openingDeadline = now + configuration.latency
        }
    }

    // MARK: Out

    /// The packet that is due next.
    package var next: Int64 { window.next }
    /// The info of the next packet, if it can be given out.
    package var ready: PacketInfo? {
        window.isReady && seek == nil && openingDeadline == nil ? window.nextInfo : nil
    }
    /// Everything has been given out or skipped.
    package var isComplete: Bool { last.map { window.next > $0 } ?? false }
    /// Every packet that has come has been given out, and the tree has reached the newest of them.
    package var isCaughtUp: Bool { own?.upperBound == newest && window.next > newest }
    /// A request is open.
    package var isBusy: Bool { open != nil }

    /// True when no holder has appeared in time.
    package func isUnserved(now: Instant) -> Bool {
        !table.hasHolders && now >= began + StreamFetcher.listingTimeout
    }

    /// Copies the packet that is ``ready`` into `packet`.
    package mutating func pop(into packet: inout Packet) {
        if !hasDelivered, let sought, window.next > sought {
            let missing = DeliveryLedger.missing(Int(window.next - sought), "first")
            actions.append(.notice(missing + ": no peer has served them"))
        }
        window.pop(into: &packet)
        hasDelivered = true
    }

    /// The next thing to do.
    package mutating func nextAction() -> Action? { actions.isEmpty ? nil : actions.removeFirst() }

    // MARK: In

    /// A packet came from the tree. True when it is too far ahead: the owner must put it into its cache.
    package mutating func takeLive(_ packet: RawSpan, _ info: PacketInfo, now: Instant) -> Bool {
        let number = info.extendedSequence
        noteOwn(number)
        progress.note(number, at: now)
        newest = max(newest, number)
        // After a stop, the tree delivers until the member has left it.
        if let known = last, number > known { last = isAbandoned ? number : nil }
        guard number >= window.end else {
            _ = window.insert(packet, info)
            return false
        }
        table.change(nil) { $0.refused.remove(contentsOf: number..<number + 1) }
        return true
    }

    /// The member's own cache holds live packets up to `number` that came before this fetcher was made.
    package mutating func noteStored(through number: Int64, now: Instant) {
        progress.note(number, at: now - configuration.latency)
    }

    private mutating func noteOwn(_ number: Int64) {
        own = min(own?.lowerBound ?? number, number)...max(own?.upperBound ?? number, number)
    }

    /// The coordinator has reported the state of this epoch, and perhaps its holders.
    package mutating func take(_ message: HoldersMessage, now: Instant) {
        if let holders = message.holders {
            if now - (unansweredSince ?? now) > .seconds(1) { table.forgetFailures() }
            table.update(holders, now: now)
            (listedAt, unansweredSince) = (now, nil)
        }
        first = message.first ?? first
        if let first, !hasDelivered { window.skip(to: first) }
        guard let highest = message.highest else { return }
        // What was sent before the member came will not come by retransmission.
        if configuration.isLate, progress.highest == nil {
            progress.note(highest, at: now - configuration.latency * 2)
        }
        if isFollowing { progress.note(highest, at: now) }
        if message.hasEnded { end(at: highest, now: now) }
    }

    /// The epoch ends with packet `number`; `nil`: with the newest known.
    package mutating func end(at number: Int64?, now: Instant) {
        guard let number = number ?? last ?? progress.highest else { return abandon(now: now) }
        guard number >= newest else { return }
        progress.note(number, at: now)
        last = number
    }

    /// Fetches no more from others: what the member has is given out, and the gaps are skipped.
    package mutating func abandon(now: Instant) {
        guard !isAbandoned else { return }
        isAbandoned = true
        (seek, openingDeadline, last) = (nil, nil, newest)
        if open?.holder != nil { open = nil }
        hangUp()
    }

    /// True when the open request covers `packet` under this `number`, by its RTP header.
    package func isWanted(_ header: RTPHeader, number: Int64) -> Bool {
        open?.wanted.contains(number) == true && header.ssrc == epoch && header.payloadByteCount > 0
            && header.sequenceNumber == UInt16(truncatingIfNeeded: number)
    }

    /// A wanted packet has come in answer to the open request.
    package mutating func takeFetched(
        _ packet: RawSpan, _ info: PacketInfo, now: Instant, counters: inout Counters
    ) {
        guard var request = open.take() else { return }
        let number = info.extendedSequence
        request.wanted.remove(contentsOf: number..<number + 1)
        request.receivedCount += 1
        if request.receivedCount % StreamFetcher.progressCount == 0 {
            request.deadline = max(request.deadline, now + StreamFetcher.stallTimeout)
        }
        let isOwn = request.holder == nil
        if request.receivedCount == 1 { table.noteAnswer(from: request.holder?.address, hasServed: true) }
        open = request
        progress.note(number, at: now)
        newest = max(newest, number)
        let isNew = window.insert(packet, info)
        if isOwn { return noteOwn(number) }
        lastFetch = now
        counters.add(.fetched)
        guard isNew else { return }
        counters.add(.received)
        counters.add(.bytesIn, packet.byteCount - Int(info.headerByteCount))
        if let own, number > own.lowerBound { counters.add(.healed) }
    }

    /// The holder has ended its answer. `isAlone`: the coordinator cannot be asked, so the holder's word on the end counts.
    package mutating func take(_ done: FeedDone, isAlone: Bool, now: Instant) {
        guard let request = open.take() else { return }
        let address = request.holder?.address
        if request.request.backMilliseconds != nil { return finishSeek(done, request.holder, now: now) }
        table.noteAnswer(from: address, hasServed: false)
        var refused = request.wanted
        let end = request.request.ranges.ranges.last?.upperBound ?? 0
        if let next = done.next ?? (address == nil ? .max : nil), next > end {
            refused.insert(contentsOf: end..<next)
        }
        if address != nil, done.isLive, request.request.waitMilliseconds > 0 {
            refused.remove(contentsOf: max(done.last ?? 0, request.due) + 1..<Int64.max)
            if request.receivedCount == 0, done.last ?? 0 < request.due {
                open = request
                return fail("gets no new packets", now: now)
            }
        }
        table.change(address) { $0.refused.formUnion(refused) }
        guard isAlone, address != nil, let held = done.last else { return }
        if done.isLive {
            progress.note(held, at: now)
        } else if !done.isInterrupted, held >= progress.highest ?? 0 {
            self.end(at: held, now: now)
        }
    }

    private mutating func finishSeek(_ done: FeedDone, _ holder: Holder?, now: Instant) {
        // A position beyond the live edge would put every real packet behind the window.
        guard let position = done.next, let back = seek?.back,
            position <= (progress.highest ?? position) + AssemblyWindow.capacity
        else {
            _ = table.noteFailure(of: holder?.address, now: now)
            return
        }
        if let holding = holder?.holding, position <= holding.first, holding.first > first ?? holding.first,
            holding.milliseconds < back.count / 1_000_000
        {
            actions.append(.notice("peers hold only the last \(holding.milliseconds / 1000) s"))
        }
        (seek, sought) = (nil, position)
        window.skip(to: position)
    }

    /// The holder of the open request has failed; `what` completes "the holder …". A liar is not asked again.
    package mutating func fail(_ what: String, isLiar: Bool = false, now: Instant) {
        guard let request = open.take() else { return hangUp() }
        guard let address = request.holder?.address else {
            // A cache that is slow is asked again. What is bad in it is fetched from others.
            if isLiar { return table.change(nil) { $0.refused.formUnion(request.wanted) } }
            _ = table.noteFailure(of: nil, now: now)
            return
        }
        hangUp()
        if table.noteFailure(of: address, now: now) || isLiar {
            actions.append(.notice("the holder at \(address) \(what)"))
        }
        if isLiar { table.change(address) { $0.isBanned = true } }
        lastLocate = nil
    }

    private mutating func hangUp() {
        if isConnected { actions.append(.hangUp) }
        isConnected = false
    }

    // MARK: Time

    /// Requests what is missing, and skips what has been waited for long enough. Call it after each input, and every 100
    /// ms.
    package mutating func advance(to now: Instant) {
        if let deadline = openingDeadline {
            guard now >= deadline else { return }
            openingDeadline = nil
            window.skip(to: window.firstHeld ?? window.next)
        }
        // Whether the coordinator answers distinguishes a holder's stall from this member's own outage.
        if let request = open, request.deadline - now < .milliseconds(1500) {
            locate(every: .seconds(1), now: now)
        }
        if let request = open, now >= request.deadline { fail("does not answer", now: now) }
        progress.forget(before: now - configuration.gapTimeout - configuration.latency * 3)
        if let seek { return pursue(seek, now: now) }
        // Holders of a young epoch are still being listed.
        let isYoung = !table.hasHolders && now - began < StreamFetcher.listInterval
        locate(every: isYoung ? .seconds(1) : StreamFetcher.listInterval, now: now)
        let due = min(isAbandoned ? newest : progress.highest(at: now - configuration.latency), last ?? .max)
        if window.next <= due, !window.isReady { skipGap(due: due, now: now) }
        guard open == nil, seek == nil else { return }
        let grain = StreamFetcher.requestGrain
        let end = min(window.end / grain * grain, (isFollowing ? last ?? window.end : due) + 1)
        let missing = RangeSet(window.next..<max(window.next, end)).subtracting(window.held)
        if !missing.isEmpty { return fetch(missing, due: due, now: now) }
        // An open connection keeps the holder from ending before the rest of the backlog is fetched.
        if isComplete || end > due && !isFollowing { hangUp() }
    }

    private mutating func locate(every interval: Nanoseconds, now: Instant) {
        guard !isAbandoned, lastLocate.map({ now - $0 >= interval }) ?? true else { return }
        lastLocate = now
        unansweredSince = unansweredSince ?? now
        actions.append(.locate(from: window.next))
    }

    /// Asks a holder for the keyframe. If none answers in time, the live packets are all there is.
    private mutating func pursue(_ wanted: (back: Nanoseconds, since: Instant), now: Instant) {
        locate(every: .milliseconds(500), now: now)
        guard open == nil else { return }
        if let rest = own?.lowerBound ?? last.map({ $0 + 1 }),
            now - wanted.since >= StreamFetcher.listingTimeout + configuration.gapTimeout
        {
            if !hasDelivered { actions.append(.notice("the past is missing: no peer has served it")) }
            seek = nil
            return window.skip(to: rest)
        }
        let back = wanted.back
        let holder = table.chooseForSeek(back: back, now: now)
        let readsOwnCache = isUnserved(now: now) && table.candidates(now: now).contains { $0.holder == nil }
        guard holder != nil || readsOwnCache else { return }
        var request = FeedRequest(epoch: epoch)
        request.backMilliseconds = back.count / 1_000_000
        send(request, to: holder, due: 0, now: now)
    }

    private mutating func fetch(_ missing: RangeSet<Int64>, due: Int64, now: Instant) {
        table.forget(before: window.next)
        // An old list may lack a peer that would spare the source, and peers seem to fail in this member's own outage.
        // So the source is asked on a new list, or when the coordinator seems to be gone.
        let silence = table.hasFailedPeer ? StreamFetcher.outageTimeout : StreamFetcher.stallTimeout
        let allowsSource =
            now - listedAt <= StreamFetcher.listingTimeout || now - (unansweredSince ?? now) > silence
        guard let (holder, ranges) = table.choose(for: missing, allowsSource: allowsSource, now: now),
            holder == nil || !isAbandoned
        else {
            let before = lastLocate
            locate(every: .milliseconds(table.hasHolders ? 1000 : 250), now: now)
            if before != nil, before != lastLocate { table.forgetRefusals() }
            return
        }
        if holder?.isSource == true { locate(every: .seconds(1), now: now) }
        // The peer lacks the next packet, and the viewer stalls until a new list lets the source be asked.
        if isFollowing, !allowsSource, !ranges.contains(window.next), missing.contains(window.next) {
            locate(every: .seconds(1), now: now)
            if unansweredSince.map({ now - $0 < StreamFetcher.listAnswerTimeout }) == true { return }
        }
        var request = FeedRequest(epoch: epoch)
        request.ranges = RangeSet(ranges.ranges.prefix(FeedRequest.rangeLimit))
        if holder != nil, isFollowing, last == nil {
            request.waitMilliseconds = StreamFetcher.followInterval.count / 1_000_000
        }
        send(request, to: holder, due: due, now: now)
    }

    private mutating func send(_ request: FeedRequest, to holder: Holder?, due: Int64, now: Instant) {
        var request = request
        request.admissionToken = holder?.admissionToken
        // The extra second is for a new connection's handshakes.
        let timeout = StreamFetcher.stallTimeout + .milliseconds(request.waitMilliseconds + 1000)
        open = OpenRequest(
            holder: holder, request: request, wanted: request.ranges, due: due, deadline: now + timeout)
        if holder != nil { isConnected = true }
        actions.append(.fetch(holder, request))
    }

    /// The next packet is missing. Skips the gap if nobody can fill it and it has been waited for long enough.
    private mutating func skipGap(due: Int64, now: Instant) {
        let next = window.next
        let stored = table.entries.first { $0.holder == nil && $0.isWorking }.flatMap {
            RangeSet(next..<due + 1).subtracting($0.lacks).ranges.first?.lowerBound
        }
        let available = isAbandoned ? stored : table.firstAvailable(from: next)
        guard available != next else { return }
        let resumption = min(available ?? .max, window.firstHeld ?? .max)
        let isAwaited = table.isHeldByFailed(next)
        if !hasDelivered, resumption != .max, !isAwaited || isAbandoned {
            let grace =
                !table.hasHolders
                ? StreamFetcher.listingTimeout : .milliseconds(configuration.isLate ? 0 : 1500)
            guard isAbandoned || now >= began + grace else { return }
            return window.skip(to: resumption)
        }
        let target = min(resumption, due + 1)
        let since = max(progress.time(of: next) ?? now, isAwaited ? lastFetch : .zero)
        guard isAbandoned || now >= since + configuration.gapTimeout else {
            guard hasDelivered, announcedGap != next, now >= since + StreamFetcher.listingTimeout else {
                return
            }
            announcedGap = next
            return actions.append(.notice("no peer serves \(target - next) missing packets; waiting for one"))
        }
        if hasDelivered {
            actions.append(.notice("\(target - next) packets are lost: no peer has served them"))
        }
        let isBehindAll = table.entries.allSatisfy { $0.holder?.holding.first ?? .max > next }
        if configuration.returnsToLive, !isAbandoned, last == nil, table.hasHolders, isBehindAll {
            seek = (.zero, now)
        }
        window.skip(to: target)
    }
}
