import FreshetCore
import FreshetWire
import Testing

@testable import FreshetOverlay

/// A source and a chain of relays, each with a clock of its own, that ask each other for the source's clock.
private final class Chain {
    static let ssrc: UInt32 = 42

    final class Host {
        var context: StageContext
        var requester = ClockRequester()
        var responder = ClockResponder()
        let offset: Int64
        let partsPerMillion: Int64

        init(_ index: Int, pool: PacketPool) {
            context = StageContext(pool: pool, random: PRNG(seed: 1))
            offset = 1_000_000_000 + Int64(index) * 77_000_000_000
            partsPerMillion = index == 0 ? 0 : index % 2 == 0 ? 500 : -500
            context.shared.isReceivedLive = index > 0
        }

        func instant(_ millisecond: Int64) -> Instant {
            Instant(nanoseconds: offset + millisecond * (1_000_000 + partsPerMillion))
        }
    }

    let hosts: [Host]
    var time: Int64 = 0
    var timestampOffset: UInt32 = 0xFFF0_0000
    var requestCount = 0
    var lossPercent: UInt64 = 0
    private var random = PRNG(seed: 9)
    private var inFlight: [(due: Int64, to: Int, message: ClockMessage)] = []

    init(count: Int) {
        let pool = PacketPool(slotCount: 4)
        hosts = (0..<count).map { Host($0, pool: pool) }
    }

    /// By how many milliseconds the last host is wrong about the source's clock.
    var error: Int64? {
        let host = hosts[hosts.count - 1]
        return host.context.shared.sourceClock.map {
            abs(($0.instant(of: timestampOffset &+ UInt32(90 * time)) - host.instant(time)).count) / 1_000_000
        }
    }

    /// A hop takes 30 ms, and every third message queues for up to 100 ms more.
    private func send(_ message: ClockMessage, to host: Int) {
        guard random.below(100) >= lossPercent else { return }
        inFlight.append((time + 30 + Int64(random.below(3) == 0 ? random.below(100) : 0), host, message))
    }

    func run(seconds: Int64) {
        for _ in 0..<seconds * 1000 {
            time += 1
            for host in hosts { host.context.now = host.instant(time) }
            if time % 10 == 0 { depart() }
            let due = inFlight.filter { $0.due == time }
            inFlight.removeAll { $0.due == time }
            for (_, index, message) in due { deliver(message, to: index) }
        }
    }

    private func depart() {
        var info = PacketInfo()
        info.ssrc = Chain.ssrc
        info.flags = .hasSequence
        // Packets leave up to 8 ms late.
        info.rtpTimestamp = timestampOffset &+ UInt32(90 * (time - Int64(random.below(3)) * 4))
        hosts[0].responder.noteDeparture(info, now: hosts[0].context.now)
        for (index, host) in hosts.enumerated().dropFirst()
        where host.context.now < host.context.shared.sourceClockDemand {
            guard let request = host.requester.request(ssrc: Chain.ssrc, token: 0, now: host.context.now)
            else { continue }
            requestCount += 1
            send(request, to: index - 1)
        }
    }

    private func deliver(_ message: ClockMessage, to index: Int) {
        let host = hosts[index]
        let now = host.context.now
        if message.timestamp != nil {
            host.requester.take(message, arrival: now)
            host.context.shared.sourceClock = host.requester.reading
        } else if let answer = host.responder.answer(message, arrival: now, context: &host.context) {
            send(answer, to: index + 1)
        }
    }
}

@Suite struct ClockExchangeTests {
    @Test func `nobody asks unless a viewer needs the clock, or for long after`() {
        let chain = Chain(count: 3)
        chain.run(seconds: 5)
        #expect(chain.requestCount == 0)
        chain.hosts[2].context.shared.sourceClockDemand = chain.hosts[2].instant(10_000)
        chain.run(seconds: 20)
        let count = chain.requestCount
        chain.run(seconds: 5)
        #expect(count > 10 && chain.requestCount == count)
    }

    @Test func `the clock passes three hops with queues, loss and drift, and follows a jump`() throws {
        let chain = Chain(count: 4)
        chain.lossPercent = 5
        chain.hosts[3].context.shared.sourceClockDemand = .distantFuture
        for jump: UInt32 in [0, 45_000] {
            chain.timestampOffset &+= jump
            chain.run(seconds: 12)
            for _ in 0..<30 {
                chain.run(seconds: 1)
                #expect(try #require(chain.error) < 15)
            }
        }
    }

    @Test func `requests that get no answer become rare`() {
        let chain = Chain(count: 2)
        chain.lossPercent = 100
        chain.hosts[1].context.shared.sourceClockDemand = .distantFuture
        chain.run(seconds: 70)
        let count = chain.requestCount
        chain.run(seconds: 60)
        #expect(chain.requestCount - count <= 10 && chain.error == nil)
    }

    @Test func `an answer of another stream, or to no recent request, is ignored`() {
        var requester = ClockRequester()
        let now = Instant(nanoseconds: 9_000_000_000)
        _ = requester.request(ssrc: 1, token: 0, now: now)
        for (ssrc, stamp): (UInt32, UInt64) in [(2, 8_990_000_000), (1, 1), (1, 9_500_000_000), (1, 1 << 63)]
        {
            var answer = ClockMessage(ssrc: ssrc, token: 0, stamp: stamp)
            answer.timestamp = 5
            requester.take(answer, arrival: now)
            #expect(requester.reading == nil)
        }
    }
}
