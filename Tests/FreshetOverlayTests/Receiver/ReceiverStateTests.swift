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
