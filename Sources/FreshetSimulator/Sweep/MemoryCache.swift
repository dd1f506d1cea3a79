import FreshetCore
import FreshetOverlay
import FreshetWire

/// A member's cache in memory, which keeps everything, behind the shipping ``FeedServer``.
final class MemoryCache: LocalCache, PacketArchive {
    private struct Epoch {
        let ssrc: UInt32
        let began: Int64
        var held = RangeSet<Int64>()
        var packets: [Int64: [UInt8]] = [:]
    }

    private(set) var holdings: [Holding] = []
    private let tcp: SimulatedTCP
    private let address: PeerAddress
    private let key: SipKey
    private var server: FeedServer?
    private var epochs: [Epoch] = []
    private var state = CacheState()
    private var answers: [[UInt8]] = []

    /// The cache of `host`, which is at `address`.
    init(_ tcp: SimulatedTCP, host: Int32, address: PeerAddress, serves: Bool, random: inout PRNG) {
        (self.tcp, self.address) = (tcp, address)
        key = SipKey(low: random.next(), high: random.next())
        if serves {
            server = FeedServer(SimulatedPort(tcp, host: host, .feed), key: key, bitRate: 20_000_000)
        }
    }

    /// Serves its peers, as the cache's thread does.
    func serve(now: Instant) { server?.run(self, state, streamRate: 50_000, now: now) }

    // MARK: LocalCache

    var clientCount: Int { server?.clientCount ?? 0 }

    func store(_ packet: RawSpan, epoch: UInt32, number: Int64) {
        if !epochs.contains(where: { $0.ssrc == epoch }) {
            epochs.append(Epoch(ssrc: epoch, began: tcp.now.nanoseconds / 1_000_000))
        }
        guard let index = epochs.lastIndex(where: { $0.ssrc == epoch }) else { return }
        epochs[index].held.insert(contentsOf: number..<number + 1)
        epochs[index].packets[number] = packet.withUnsafeBytes { Array($0) }
    }

    func update(_ state: CacheState, context: inout StageContext) {
        self.state = state
        holdings = epochs.reversed().compactMap { epoch in
            guard let first = epoch.held.ranges.first, let last = epoch.held.ranges.last else { return nil }
            var holding = Holding(epoch: epoch.ssrc, first: first.lowerBound, last: last.upperBound - 1)
            holding.milliseconds = (holding.last - holding.first) * SweepPlan.interval.count / 1_000_000
            (holding.began, holding.isLive) = (epoch.began, state.live == epoch.ssrc)
            return holding
        }
    }

    func fetch(_ request: FeedRequest) {
        var answer = FeedAnswer(request, now: .zero)
        answers = []
        while !answer.isFinished, let message = answer.next(from: self, CacheState(), now: .zero) {
            answers.append(message)
        }
    }

    func takeAnswers() -> [[UInt8]] {
        defer { answers = [] }
        return answers
    }

    func advertise(seen: PeerAddress?, context: inout StageContext) -> (
        address: PeerAddress, pin: String, key: SipKey
    )? {
        server == nil ? nil : (address, "pin", key)
    }

    func close(context: inout StageContext) -> Bool { true }

    // MARK: PacketArchive

    func held(of epoch: UInt32) -> RangeSet<Int64> { epochs.last { $0.ssrc == epoch }?.held ?? RangeSet() }

    func append(epoch: UInt32, number: Int64, to message: inout [UInt8]) -> Bool {
        guard let packet = epochs.last(where: { $0.ssrc == epoch })?.packets[number] else { return false }
        FeedRecord.appendHeader(number: number, byteCount: packet.count, to: &message)
        message += packet
        return true
    }

    func seek(epoch: UInt32, back: Int64) -> Int64? {
        let held = held(of: epoch).ranges
        guard let first = held.first?.lowerBound, let end = held.last?.upperBound else { return nil }
        return max(first, (end - 1 - back * 1_000_000 / SweepPlan.interval.count) / 100 * 100)
    }
}
