import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

/// A receiver's state in virtual time. Its node leaves at once, and comes back with nothing.
private final class StateBench {
    var state: ReceiverState
    var facts = ReceiverState.Facts()
    var now = Instant.zero

    init(
        trees: [Bool] = [true], timeout: Nanoseconds = .zero,
        _ change: (inout ReceiverConfiguration) -> Void = { _ in }
    ) {
        var configuration = ReceiverConfiguration(
            streams: trees.map { isTree in
                var stream = ReceiverConfiguration.Stream()
                (stream.access, stream.timeout) = (isTree ? JoinMessage() : nil, timeout)
                return stream
            })
        configuration.fetch.transport = .auto
        change(&configuration)
        state = ReceiverState(configuration, now: now)
    }

    /// The actions of the next `seconds`.
    @discardableResult
    func run(_ seconds: Double) -> [ReceiverState.Action] {
        var actions: [ReceiverState.Action] = []
        for _ in 0..<Int(seconds * 10) {
            now = now + .milliseconds(100)
            facts.hasLeft = state.isNodeOut
            while let action = state.next(facts, now: now) {
                actions.append(action)
                switch action {
                case .rejoin, .open:
                    (facts.hasTripped, facts.hasNodeEnded, facts.isTreeDelivering) = (false, false, false)
                    (facts.outage, facts.hasStreamEnded, facts.hasLeft) = (nil, false, false)
                    (facts.renditions.overloadKilobits, facts.isCut) = (nil, false)
                case .probe: facts.renditions.probe = nil
                case .follow: facts.feed = .live
                default: break
                }
            }
        }
        return actions
    }

    /// Trips the circuit breaker, and lets the node leave.
    func trip() -> [ReceiverState.Action] {
        facts.hasTripped = true
        return run(0.2)
    }

    /// The link carries only `kilobits`.
    func overload(_ kilobits: Int) -> [ReceiverState.Action] {
        facts.renditions.overloadKilobits = kilobits
        defer { facts.isTreeDelivering = true }
        return run(0.2)
    }

    /// Waits for a probe, ends it with `outcome`, and returns how many seconds that took.
    func probe(_ outcome: DownlinkProbe.Outcome) -> Int {
        let tenths = (0..<6000).first { _ in !run(0.1).isEmpty } ?? 6000
        facts.renditions.probe = outcome
        if run(0.1) == [.cutAtKeyframe] { facts.isCut = true }
        run(0.2)
        facts.isTreeDelivering = true
        return (tenths + 5) / 10
    }

    /// Blocks UDP beside a holder that has the stream.
    func block() -> [ReceiverState.Action] {
        (facts.outage, facts.holders) = (.noUDP, .ahead)
        return run(0.2)
    }
}

struct ReceiverStateTests {
    @Test("Pauses double up to 160 s, and begin again at 10 s after a long time without one")
    func pauses() {
        let bench = StateBench()
        for seconds: Int64 in [10, 20, 40, 80, 160, 160] {
            #expect(bench.trip() == [.pause(.seconds(seconds))])
            #expect(bench.run(Double(seconds) - 0.5) == [] && bench.state.needsDirectory(bench.facts))
            #expect(bench.run(1) == [.rejoin(.pause)])
        }
        bench.run(161)
        #expect(bench.trip() == [.pause(.seconds(10))])
    }

    @Test("A member that is back from a pause forwards again once its link has carried the stream for 10 s")
    func leaf() {
        let bench = StateBench()
        _ = bench.trip()
        #expect(bench.run(40) == [.rejoin(.pause)])
        (bench.facts.isTreeDelivering, bench.facts.isCongested) = (true, true)
        #expect(bench.run(30) == [])
        bench.facts.isCongested = false
        #expect(bench.run(9) == [] && bench.run(30) == [.forward])
    }

    @Test func `behind a shared uplink it forwards after 4 s, even while it is congested`() {
        let bench = StateBench()
        _ = bench.trip()
        #expect(bench.run(11) == [.rejoin(.pause)])
        bench.facts.isTreeDelivering = true
        bench.facts.isCongested = true
        bench.facts.sharesUplink = true
        #expect(bench.run(2) == [] && bench.run(2) == [.forward])
    }

    @Test("A pause ends with the stream only when that is told, however long no coordinator answers")
    func endInPause() {
        let (silent, told, staying) = (StateBench(), StateBench(), StateBench { $0.stays = true })
        for bench in [silent, told, staying] { _ = bench.trip() }
        #expect(silent.run(3600) == [.rejoin(.pause)])
        (told.facts.hasStreamEnded, staying.facts.hasStreamEnded) = (true, true)
        #expect(told.run(0.1) == [.end(.duringPause)] && staying.run(0.1) == [.rejoin(.nextStream)])
    }

    @Test("The fallback comes before a pause; a direct stream without one goes on")
    func fallback() {
        let bench = StateBench(trees: [false, true])
        #expect(bench.trip() == [.fallBack, .open(1)])
        #expect(bench.trip() == [.pause(.seconds(10))])
        #expect(StateBench(trees: [false]).trip() == [])
    }

    @Test(
        "A viewer on its fallback tries the first stream again, and waits longer after each trial that fails")
    func trial() {
        let bench = StateBench(trees: [true, true])
        _ = bench.trip()
        bench.facts.lastProgress = bench.now
        #expect(bench.run(19) == [] && bench.run(2) == [.tryFirstStream, .open(0)])
        #expect(bench.overload(500) == [.fallBack, .open(1)])
        #expect(bench.run(39) == [] && bench.run(2) == [.tryFirstStream, .open(0)] && bench.run(61) == [])
        #expect(bench.overload(500) == [])
    }

    @Test("A trial that brings nothing goes back to the fallback")
    func emptyTrial() {
        let bench = StateBench(trees: [true, true])
        _ = bench.trip()
        #expect(bench.run(24) == [.tryFirstStream, .open(0), .endTrial, .open(1)])
    }

    @Test(
        "A viewer stays in its tree while the coordinator is away, and when the stream ends",
        arguments: [true, false])
    func noSwitch(isEnding: Bool) {
        let bench = ladder(.auto)
        _ = bench.overload(2600)
        bench.run(4.5)
        bench.facts.renditions.probe = .passed
        #expect(bench.run(1) == [.cutAtKeyframe])
        if isEnding { bench.facts.isTreeEnding = true } else { bench.facts.renditions.offers = nil }
        #expect(bench.run(60) == [.cancelCut] && bench.state.rendition == middle)
        if !isEnding { #expect(bench.overload(700) == []) }
    }

    @Test("A viewer whose stream has ended during a switch does not wait for the next")
    func endDuringSwitch() {
        let bench = ladder(.auto)
        _ = bench.overload(2600)
        (bench.facts.isTreeDelivering, bench.facts.renditions.offers) = (false, [])
        #expect(bench.run(16) == [.end(.complete)])
    }

    private let middle = Rendition("720p") ?? .source
    private let low = Rendition("360p") ?? .source

    private func ladder(_ quality: Quality) -> StateBench {
        let bench = StateBench { try? $0.choose(quality) }
        bench.facts.renditions.offers = zip([.source, middle, low], [4000, 2000, 600]).map(
            RenditionOffer.init)
        bench.facts.isTreeDelivering = true
        return bench
    }

    @Test("A viewer steps down to what its link carries, and pauses only on the lowest rendition")
    func stepsDown() {
        #expect(ladder(.auto).overload(2600) == [.change(.down(middle, kilobits: 2600)), .open(0)])
        let bench = ladder(.auto)
        #expect(bench.overload(2400).count == 2 && bench.state.rendition == low)
        #expect(bench.overload(300) == [] && bench.trip() == [.pause(.seconds(10))])
        #expect(ladder(.fixed(.source)).overload(300) == [])
    }

    @Test(
        "It steps up only after a probe, and waits longer after one that fails or a step that does not last")
    func stepsUp() {
        let bench = ladder(.auto)
        _ = bench.overload(2600)
        #expect([.failed, .failed, .failed, .unanswered, .passed].map(bench.probe) == [4, 8, 12, 12, 4])
        for wait in [30, 60] {
            #expect(bench.state.rendition == .source && bench.overload(2600).count == 2)
            #expect(bench.probe(.passed) == wait)
        }
        #expect(bench.run(61) == [] && bench.overload(2600).count == 2 && bench.probe(.passed) == 4)
    }

    @Test("No probe crosses an uplink that carries the higher rendition already")
    func probeInSite() {
        let bench = ladder(.auto)
        _ = bench.overload(2600)
        bench.facts.renditions.offers?[0].isInSite = true
        #expect(bench.run(10) == [])
        bench.facts.renditions.probesInSite = true
        #expect(bench.run(1) == [.probe(kilobits: 3000)])
        bench.facts.renditions.probesInSite = false
        #expect(bench.run(10) == [.cancelProbe])
        #expect(bench.run(9.5) == [.cutAtKeyframe])
    }

    @Test(arguments: [1.0, 10])
    func `a rendition that comes back into the site is tried at once only after a long absence`(
        absence: Double
    ) {
        let bench = ladder(.auto)
        _ = bench.overload(2600)
        bench.facts.renditions.offers?[0].isInSite = true
        bench.run(5)
        bench.facts.renditions.offers?[0].isInSite = false
        bench.run(absence)
        bench.facts.renditions.offers?[0].isInSite = true
        #expect(bench.run(1) == (absence > 3 ? [.cutAtKeyframe] : [.cancelProbe]))
    }

    @Test func `a path that carries more than the mean rate is left only if packets stay lost`() {
        let bench = ladder(.auto)
        #expect(bench.overload(4200) == [])
        bench.facts.isCongested = true
        #expect(bench.overload(4200) == [.change(.down(middle, kilobits: 4200)), .open(0)])
    }

    @Test func `a member whose probe has failed does not follow a neighbour to the higher rendition`() {
        let bench = ladder(.auto)
        _ = bench.overload(2600)
        #expect(bench.probe(.failed) == 4)
        bench.facts.renditions.offers?[0].isInSite = true
        #expect(bench.run(25) == [])
    }

    @Test("A rendition that is not sent is left for another, or is a failure if the user has named it")
    func missingRendition() {
        let (adapting, pinned) = (ladder(.auto), ladder(.fixed(middle)))
        _ = adapting.overload(2600)
        for bench in [adapting, pinned] { bench.facts.renditions.offers?.remove(at: 1) }
        #expect(adapting.run(13) == [.change(.replace(low)), .open(0)])
        #expect(pinned.run(26) == [.end(.noRendition([.source, low]))])
    }

    @Test(
        "The one timeout runs through a pause, waits for unread datagrams, and tells no stream from a silent one"
    )
    func timeout() {
        #expect(StateBench(timeout: .seconds(3)).run(4) == [.end(.noStream(.seconds(3)))])
        let bench = StateBench(timeout: .seconds(5))
        bench.run(4)
        bench.facts.lastProgress = bench.now
        _ = bench.trip()
        #expect(bench.run(4) == [])
        bench.facts.isDrained = false
        #expect(bench.run(2) == [])
        bench.facts.isDrained = true
        #expect(bench.run(0.1) == [.end(.silence(.seconds(5)))])
    }

    @Test("Only a holder with newer packets draws a viewer out of the tree, and never with transport=udp")
    func outage() {
        let bench = StateBench()
        (bench.facts.outage, bench.facts.holders) = (.noUDP, .nothingNewer)
        #expect(bench.run(600) == [] && bench.state.needsDirectory(bench.facts))
        #expect(bench.block() == [.follow(.noUDP)])
        #expect(StateBench { $0.fetch.transport = .udp }.block() == [])
    }

    @Test("A viewer on TCP probes at least every 10 s, and returns with the tree's first packet")
    func probing() {
        let bench = StateBench()
        _ = bench.block()
        for _ in 0..<8 {
            #expect(bench.run(10.1) == [.rejoin(.probe)])
            #expect(bench.block() == [])
        }
        bench.run(10.1)
        bench.facts.isTreeDelivering = true
        #expect(bench.run(0.1) == [.returnToTree, .forward] && bench.state.phase == .receiving)
        #expect(StateBench { $0.fetch.transport = .tcp }.run(100) == [])
    }

    @Test("At the end of the stream a receiver ends, drains its feed first, or joins for the next")
    func end() {
        let (plain, healing, staying) = (StateBench(), StateBench(), StateBench { $0.stays = true })
        healing.facts.feed = .draining
        for bench in [plain, healing, staying] { bench.facts.hasNodeEnded = true }
        #expect(plain.run(1) == [.end(.complete)] && staying.run(1) == [.rejoin(.nextStream)])
        #expect(healing.run(100) == [])
        healing.facts.feed = .finished
        #expect(healing.run(0.1) == [.end(.complete)])
    }

    @Test("A viewer that has missed the end waits briefly for the directory")
    func missedEnd() {
        let (answered, unanswered) = (StateBench(), StateBench())
        for bench in [answered, unanswered] {
            (bench.facts.hasNodeEnded, bench.facts.outage) = (true, .noUDP)
            #expect(bench.run(1) == [])
        }
        #expect(answered.block() == [.follow(.noUDP)] && unanswered.run(2) == [.end(.complete)])
    }
}
