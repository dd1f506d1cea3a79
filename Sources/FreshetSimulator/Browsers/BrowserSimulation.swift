import FreshetCore
import FreshetCoordinator

/// Runs the real ``BrowserDirector`` for ``ModelPages``. The stream begins at time zero.
struct BrowserSimulation: ~Copyable {
    enum Kind: BitwiseCopyable {
        case step(ModelPages.Step)
        /// A viewer comes; one leaves and another comes; a page's WebSocket opens, or closes.
        case arrive, churn, connect, disconnect
        case tick, kill
    }

    /// The first viewers come within so long before the stream. Events are queued that much later.
    private static let lead = Nanoseconds.seconds(60)
    private static let tick = Nanoseconds.milliseconds(100)
    /// Each page reports once in so many ticks.
    private static let reportTickCount = 20
    /// The gateway closes the WebSocket of a frozen page after so long.
    private static let frozenDuration = Nanoseconds.seconds(30)

    private let scenario: BrowserScenario
    private let threadTime: () -> Int64
    private var queue = EventQueue<Kind>(intervalShift: 22)
    private var random: PRNG
    private var director = BrowserDirector()
    /// The page of each number that the director has given, from 1, and the reverse.
    private var pageByID = [-1]
    private var idByPage: [Int: Int] = [:]
    /// The pages whose viewers have not left.
    private var present: [Int] = []
    private var now = Instant.zero - BrowserSimulation.lead
    private var gatewayReturn = Instant.zero - BrowserSimulation.lead
    /// Events about links carry it, so that those from before a restart are dropped.
    private var restartCount: Int32 = 0
    private(set) var model: ModelPages
    private(set) var totals = (links: 0, messages: 0, directorNanoseconds: Int64(0))
    private(set) var digest = Digest()
    private(set) var violation: Violation?

    init(_ scenario: BrowserScenario, seed: UInt64, threadTime: @escaping () -> Int64) {
        (self.scenario, self.threadTime) = (scenario, threadTime)
        random = PRNG(seed: seed)
        model = ModelPages(roundTrip: scenario.roundTrip)
    }

    /// Runs to the stream's end, or to the first invariant that breaks.
    mutating func run() {
        let (lead, flash) = (BrowserSimulation.lead, scenario.flash)
        for _ in 0..<scenario.viewerCount { schedule(.arrive, after: below(lead - .seconds(1))) }
        for _ in 0..<flash.count { schedule(.arrive, after: lead + flash.time + below(flash.duration)) }
        if scenario.stay > .zero { schedule(.churn, after: lead) }
        if scenario.restart.time > .zero { schedule(.kill, after: lead + scenario.restart.time) }
        schedule(.tick, after: .zero)
        while violation == nil, let event = queue.popFirst(through: .zero + lead + scenario.duration) {
            now = event.time - lead
            model.load.advance(to: now)
            handle(event)
            for (step, page, link, delay) in model.actions {
                schedule(.step(step), after: delay, page, link: link)
            }
            model.actions.removeAll(keepingCapacity: true)
        }
    }

    private mutating func below(_ duration: Nanoseconds) -> Nanoseconds {
        Nanoseconds(Int64(random.below(UInt64(max(1, duration.count)))))
    }

    private mutating func schedule(_ kind: Kind, after delay: Nanoseconds, _ page: Int = 0, link: Int = 0) {
        queue.insert(
            kind, at: now + BrowserSimulation.lead + delay, target: Int32(page), cargo: Int32(link),
            extra: restartCount)
    }

    private mutating func handle(_ event: Event<Kind>) {
        let (page, link) = (Int(event.target), Int(event.cargo))
        switch event.kind {
        case .arrive: arrive()
        case .churn: churn()
        case .connect: connect(page, failureCount: link)
        case .disconnect:
            model.disconnect(page)
            if let id = idByPage.removeValue(forKey: page) {
                direct { director, now in director.remove(id, at: now) }
            }
        case .tick: report(slice: link)
        case .kill:
            (director, gatewayReturn, restartCount) = (
                BrowserDirector(), now + scenario.restart.duration, restartCount + 1
            )
            (idByPage, model.links) = ([:], [:])
            for page in model.pages.indices { model.disconnect(page) }
            for page in present { reconnect(page, failureCount: 0) }
        case .step(let step) where event.extra == restartCount:
            digest.mix(now, UInt64(step.rawValue), event.target, event.cargo, 0)
            take(step, of: page, link: link)
        case .step: break
        }
    }

    private mutating func arrive() {
        let shares = scenario.shares
        let page = ModelPages.Page(
            site: Int(random.below(UInt64(scenario.siteCount))),
            isMetered: random.chance(shares.metered, in: 1_000_000),
            forges: random.chance(shares.forging, in: 1_000_000),
            isBlocked: random.chance(shares.blocked, in: 1_000_000))
        present.append(model.pages.count)
        model.pages.append(page)
        connect(model.pages.count - 1, failureCount: 0)
    }

    /// Any viewer is as likely to leave as another, so the stays are exponentially distributed.
    private mutating func churn() {
        present.swapAt(Int(random.below(UInt64(present.count))), present.count - 1)
        let page = present.removeLast()
        model.stop(page, at: now)
        let isFrozen = random.chance(scenario.shares.frozen, in: 1_000_000)
        schedule(
            .disconnect,
            after: isFrozen ? BrowserSimulation.frozenDuration : Nanoseconds(scenario.roundTrip.count / 2),
            page)
        arrive()
        schedule(
            .churn,
            after: below(Nanoseconds(2 * scenario.stay.count / Int64(present.count))) + .microseconds(1))
    }

    private mutating func connect(_ page: Int, failureCount: Int) {
        guard model.pages[page].isRunning else { return }
        guard now >= gatewayReturn else { return reconnect(page, failureCount: failureCount + 1) }
        let (id, site, forwards) = (pageByID.count, model.pages[page].site, !model.pages[page].isMetered)
        pageByID.append(page)
        idByPage[page] = id
        model.feed(page, from: .gateway)
        // It gets the chunks since the last keyframe. A gateway that has just started has few.
        let kept = now - max(gatewayReturn, .zero)
        if kept > .zero {
            model.load.addBurst(Nanoseconds(kept.count % max(1, scenario.keyframeInterval.count)))
        }
        direct { director, now in director.join(id, group: "\(site)", forwards: forwards, at: now) }
    }

    private mutating func reconnect(_ page: Int, failureCount: Int) {
        let milliseconds = min(
            4000, (0..<min(failureCount, 8)).reduce(Int64(250)) { wait, _ in wait * 3 / 2 })
        let wait = Nanoseconds.milliseconds(milliseconds / 2) + below(.milliseconds(milliseconds))
        schedule(.connect, after: wait, page, link: failureCount)
    }

    private mutating func report(slice: Int) {
        let indices = stride(from: slice, to: present.count, by: BrowserSimulation.reportTickCount)
        let ids = indices.compactMap { idByPage[present[$0]] }
        direct { director, now in
            for id in ids { director.noteReport(of: id, at: now) }
            director.advance(to: now)
        }
        if let id = ids.first { checkPath(of: ids.last ?? id) }
        schedule(.tick, after: BrowserSimulation.tick, link: (slice + 1) % BrowserSimulation.reportTickCount)
    }

    private mutating func take(_ step: ModelPages.Step, of page: Int, link: Int) {
        guard let id = idByPage[page] else { return }
        switch step {
        case .offer, .answer:
            var other: Int?
            direct { director, _ in
                other = director.route(.description, on: link, from: id)
                for _ in 0..<2 { _ = director.route(.candidate, on: link, from: id) }
            }
            totals.messages += 3
            if let other { sendToPage(other, step == .offer ? .offerArrives : .answerArrives, link: link) }
        case .opened: direct { director, _ in director.noteOpen(link, by: id) }
        case .failedLate, .failedForged:
            direct { director, now in
                director.noteFailure(step == .failedLate ? .late : .forged, of: link, by: id, at: now)
            }
        default:
            model.take(step, at: page, link: link, now: now)
            if model.pages[page].downlinks.count > BrowserDirector.childLimit {
                fail(.slots, page, "it has \(model.pages[page].downlinks.count) children")
            }
        }
    }

    /// Calls the director, and sends what it says.
    private mutating func direct(_ body: (inout BrowserDirector, Instant) -> Void) {
        let began = threadTime()
        body(&director, now + BrowserSimulation.lead)
        let output = director.takeOutput()
        if now >= .zero { totals.directorNanoseconds += threadTime() - began }
        var parent = 0
        for (id, instruction) in output {
            switch instruction {
            case .accept(let link):
                parent = pageByID[id]
                sendToPage(id, .accept, link: link)
            case .connect(let link, let depth):
                let child = pageByID[id]
                model.links[link] = (parent, child, depth)
                totals.links += 1
                if model.pages[parent].site != model.pages[child].site {
                    fail(.paths, child, "its parent is in another site")
                }
                if model.pages[parent].isMetered {
                    fail(.slots, parent, "it does not forward, and has a child")
                }
                sendToPage(id, .connect, link: link)
            case .close(let link):
                model.links[link] = nil
                sendToPage(id, .close, link: link)
            }
        }
    }

    /// A message waits for the server's next wake, on average half the time between chunks.
    private mutating func sendToPage(_ id: Int, _ step: ModelPages.Step, link: Int) {
        totals.messages += 1
        schedule(
            .step(step), after: Nanoseconds(scenario.roundTrip.count / 2) + .milliseconds(20), pageByID[id],
            link: link)
    }

    private mutating func checkPath(of id: Int) {
        var (page, linkCount) = (id, 0)
        while violation == nil, case .child(let parent, _) = director.position(of: page) {
            (page, linkCount) = (parent, linkCount + 1)
            if page == id { fail(.cycle, pageByID[id], "it receives from itself") }
            if linkCount > BrowserDirector.depthLimit {
                fail(.depth, pageByID[id], "it is \(linkCount) links deep")
            }
        }
    }

    private mutating func fail(_ invariant: Invariant, _ page: Int, _ detail: String) {
        violation =
            violation
            ?? Violation(invariant: invariant, time: max(now, .zero), host: "page \(page)", detail: detail)
    }
}
