import FreshetCore
import FreshetOverlay
import FreshetWire
import Testing

/// A fetcher in virtual time, with a stream of ten packets a step and holders that answer at the next step.
private final class FetchBench {
    enum Manner { case honest, silent, dripping, lying, misleading }

    struct Peer {
        var held: RangeSet<Int64>
        var manner = Manner.honest
        var isSource = false
        var served = RangeSet<Int64>()
    }

    static let first: Int64 = 70_000
    var fetcher: StreamFetcher
    var peers: [Peer] = []
    var store = RangeSet<Int64>()
    /// The newest packet that the source has sent.
    var highest = FetchBench.first - 1
    var hasEnded = false
    /// Neither the coordinator nor a holder can be reached.
    var isCutOff = false
    var listsHolders = true
    var given = RangeSet<Int64>()
    var notices: [String] = []
    var counters = Counters()
    var now = Instant.zero + .seconds(100)
    private var open: (peer: Int?, request: FeedRequest)?
    private let pool = PacketPool(slotCount: 2)

    init(_ start: StreamFetcher.Start, _ change: (inout StreamFetcher.Configuration) -> Void = { _ in }) {
        var configuration = StreamFetcher.Configuration()
        configuration.hasStore = true
        change(&configuration)
        fetcher = StreamFetcher(epoch: 2, start: start, configuration, now: now)
    }

    static func all(from: Int64 = 0) -> RangeSet<Int64> { RangeSet(first + from..<1_000_000) }
    var whole: RangeSet<Int64> { RangeSet(FetchBench.first..<highest + 1) }

    private func info(_ number: Int64) -> PacketInfo {
        var info = PacketInfo()
        info.extendedSequence = number
        return info
    }

    /// Lets `steps` of 100 ms pass. The source sends unless it has ended, and the tree delivers if `isHeard`.
    func run(_ steps: Int, isHeard: Bool = true) {
        let bytes = [UInt8](repeating: 0, count: 20)
        for _ in 0..<steps {
            now = now + .milliseconds(100)
            for _ in 0..<(hasEnded ? 0 : 10) {
                highest += 1
                if isHeard, fetcher.takeLive(bytes.span.bytes, info(highest), now: now) {
                    store.insert(contentsOf: highest..<highest + 1)
                }
            }
            answer()
            while let info = fetcher.ready, var packet = pool.allocate() {
                fetcher.pop(into: &packet)
                given.insert(contentsOf: info.extendedSequence..<info.extendedSequence + 1)
            }
            fetcher.advance(to: now)
            while let action = fetcher.nextAction() {
                switch action {
                case .locate: if !isCutOff { list() }
                case .hangUp: if open?.peer != nil { open = nil }
                case .notice(let text): notices.append(text)
                case .fetch(let holder, let request): open = (holder.map { Int($0.address.port) }, request)
                }
            }
        }
    }

    func list() {
        var message = HoldersMessage()
        (message.epoch, message.highest, message.hasEnded) = (2, highest, hasEnded)
        let admissionToken = AdmissionToken(
            epoch: 2, parent: .none, child: .none, stripes: [], backupStripes: [], keyPeriod: 0, serial: 0,
            key: SipKey(low: 0, high: 0))
        message.holders = (listsHolders ? peers : []).enumerated().map { index, peer in
            var holding = Holding(epoch: 2, first: peer.held.ranges[0].lowerBound, last: highest)
            (holding.isLive, holding.milliseconds) = (!hasEnded, (highest - holding.first) * 10)
            return Holder(
                address: PeerAddress(v4: 1, port: UInt16(index)), pin: "", admissionToken: admissionToken,
                holding: holding,
                isSource: peer.isSource)
        }
        fetcher.take(message, now: now)
    }

    private func answer() {
        guard let (index, request) = open, index == nil || !isCutOff else { return }
        let peer = index.map { peers[$0] } ?? Peer(held: store)
        let held = peer.held.intersection(whole)
        var done = FeedDone(
            last: held.ranges.last.map { $0.upperBound - 1 }, isLive: index != nil && !hasEnded)
        var numbers = held.intersection(request.ranges).subtracting(peer.served).ranges.flatMap { $0 }
        switch peer.manner {
        case .silent: return
        case .lying: return fetcher.fail("lies", isLiar: true, now: now)
        case .dripping: numbers = now.nanoseconds % 1_000_000_000 == 0 ? Array(numbers.prefix(1)) : []
        case .honest, .misleading: open = nil
        }
        let bytes = [UInt8](repeating: 0, count: 20)
        for number in numbers {
            fetcher.takeFetched(bytes.span.bytes, info(number), now: now, counters: &counters)
            if let index { peers[index].served.insert(contentsOf: number..<number + 1) }
        }
        guard open == nil else { return }
        if let back = request.backMilliseconds {
            done.next = held.ranges.first.map { max($0.lowerBound, highest - back / 10) }
        } else if let end = request.ranges.ranges.last?.upperBound {
            done.next = held.ranges.first { $0.upperBound > end }.map { max($0.lowerBound, end) }
        }
        if peer.manner == .misleading { done.next = 1 << 40 }
        fetcher.take(done, isAlone: false, now: now)
    }

    func end() {
        hasEnded = true
        list()
        run(10)
    }
}

struct StreamFetcherTests {
    private let first = FetchBench.first

    @Test("An outage is healed by peers, and by the source only where no peer holds the packets")
    func outage() {
        let bench = FetchBench(.live(first))
        let lacked = RangeSet(first + 500..<first + 520)
        bench.peers = [
            .init(held: FetchBench.all(), isSource: true), .init(held: FetchBench.all(from: 600)),
            .init(held: FetchBench.all().subtracting(lacked)),
        ]
        bench.run(10)
        bench.run(100, isHeard: false)
        bench.run(20)
        bench.end()
        #expect(bench.fetcher.isComplete && bench.given == bench.whole)
        #expect(bench.peers[0].served == lacked)
        #expect(bench.counters[.healed] == 1000 && bench.notices.isEmpty)
    }

    @Test("Peers that seem to fail during the member's own outage still spare the source", arguments: 0..<8)
    func cutOff(phase: Int) {
        let bench = FetchBench(.live(first))
        bench.peers = [.init(held: FetchBench.all()), .init(held: FetchBench.all(), isSource: true)]
        bench.run(10)
        (bench.isCutOff, bench.fetcher.isFollowing) = (true, true)
        bench.run(50 + 10 * phase, isHeard: false)
        (bench.isCutOff, bench.fetcher.isFollowing) = (false, false)
        bench.run(50)
        bench.end()
        #expect(bench.given == bench.whole && bench.peers[1].served.isEmpty)
    }

    @Test("A holder that is silent, drips or lies is replaced by the next", arguments: 0...2)
    func replaced(kind: Int) {
        let bench = FetchBench(.earliest) { $0.isLate = true }
        bench.highest += 5000
        bench.peers = [
            .init(held: FetchBench.all(), manner: [.silent, .dripping, .lying][kind]),
            .init(held: FetchBench.all()),
            .init(held: FetchBench.all(), isSource: true),
        ]
        bench.list()
        bench.run(60)
        bench.end()
        #expect(bench.given == bench.whole && bench.peers[2].served.isEmpty)
        #expect(
            bench.notices.count == 1 && bench.notices[0].contains("holder at 0.0.0.1:0"), "\(bench.notices)")
        // What the tree has brought meanwhile is read from the member's own cache.
        #expect(bench.counters[.fetched] == 5000)
    }

    @Test(
        "A gap is waited for as long as was asked, and a holder that comes in that time fills it",
        arguments: [true, false])
    func timeout(comes: Bool) {
        let bench = FetchBench(.live(first)) { $0.gapTimeout = .seconds(6) }
        bench.run(10)
        bench.run(5, isHeard: false)
        bench.run(50)
        #expect(bench.given == RangeSet(first..<first + 100))
        if comes { bench.peers = [.init(held: FetchBench.all())] }
        bench.run(15)
        #expect(
            bench.whole.subtracting(bench.given) == (comes ? RangeSet() : RangeSet(first + 100..<first + 150))
        )
        #expect(bench.notices.contains("50 packets are lost: no peer has served them") != comes)
    }

    @Test("A stop gives what has come, from memory and from the member's own cache, and skips the gaps")
    func stop() {
        let bench = FetchBench(.live(first))
        bench.run(10)
        bench.highest += 5000
        bench.run(10)
        bench.hasEnded = true
        bench.fetcher.abandon(now: bench.now)
        bench.run(10)
        #expect(bench.fetcher.isComplete)
        #expect(bench.given == RangeSet([first..<first + 100, first + 5100..<first + 5200]))
    }

    @Test func `live packets that come after a stop do not keep it from completing`() {
        let bench = FetchBench(.live(first))
        bench.run(10)
        bench.fetcher.abandon(now: bench.now)
        bench.run(1)
        bench.hasEnded = true
        bench.run(10)
        #expect(bench.fetcher.isComplete && bench.given == bench.whole)
    }

    @Test("A start in the past is asked of a holder that reaches that far back")
    func back() {
        let bench = FetchBench(.back(.seconds(10))) { $0.isLate = true }
        bench.highest += 2000
        bench.peers = [.init(held: FetchBench.all(from: 1900)), .init(held: FetchBench.all())]
        bench.list()
        bench.run(20)
        bench.end()
        let start = bench.given.ranges.first?.lowerBound ?? 0
        #expect(abs(start - (first + 1000)) < 50 && bench.given == RangeSet(start..<bench.highest + 1))
    }

    @Test("A past that no holder serves is given up with a notice, and the live packets go out")
    func unserved() {
        let bench = FetchBench(.back(.seconds(10))) { ($0.isLate, $0.gapTimeout) = (true, .seconds(3)) }
        bench.highest += 2000
        bench.peers = [.init(held: FetchBench.all(), manner: .silent)]
        bench.run(150)
        #expect(bench.given == RangeSet(first + 2000..<bench.highest + 1))
        #expect(bench.notices.contains("the past is missing: no peer has served it"))
    }

    @Test("Holders that a restarted coordinator does not know yet still heal")
    func restartedCoordinator() {
        let bench = FetchBench(.live(first))
        bench.peers = [.init(held: FetchBench.all())]
        bench.run(10)
        bench.listsHolders = false
        bench.run(60)
        bench.run(5, isHeard: false)
        bench.run(30)
        #expect(bench.given == bench.whole)
    }

    @Test("A holder cannot move a seek beyond the live edge")
    func misled() {
        let bench = FetchBench(.back(.seconds(10))) { $0.isLate = true }
        bench.highest += 2000
        bench.peers = [.init(held: FetchBench.all(), manner: .misleading), .init(held: FetchBench.all())]
        bench.list()
        bench.run(20)
        bench.end()
        #expect(bench.given.contains(first + 1500) && bench.given.contains(bench.highest))
    }

    @Test("A follower that falls out of its holder's cache goes on at the newest packets")
    func follower() {
        let bench = FetchBench(.back(.zero)) {
            ($0.hasStore, $0.isLate, $0.returnsToLive, $0.gapTimeout) = (false, true, true, .seconds(1))
        }
        bench.fetcher.isFollowing = true
        bench.highest += 100
        bench.peers = [.init(held: FetchBench.all())]
        bench.run(20, isHeard: false)
        #expect(bench.given.ranges.count == 1 && bench.given.contains(bench.highest - 20))
        bench.highest += 9000
        let oldest = bench.highest - 3000
        bench.peers[0].held = RangeSet(oldest..<1_000_000)
        bench.run(80, isHeard: false)
        #expect(bench.given.ranges.count == 2 && bench.given.contains(bench.highest - 20))
        #expect(!bench.given.contains(oldest + 1000))
    }
}
