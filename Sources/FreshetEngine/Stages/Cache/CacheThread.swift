internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire
internal import Synchronization

/// What a stage and its cache's thread share. The lock is never held during a system call that waits.
final class CacheMailbox: Sendable {
    /// What the stage tells the thread.
    struct Input {
        /// For each packet its epoch, in four bytes, and a ``FeedRecord``.
        var packets: [UInt8] = []
        /// The stage's own request. A new one replaces an open one.
        var request: (serial: Int, request: FeedRequest)?
        var state = CacheState()
        var isStopping = false
    }

    /// What the thread tells the stage.
    struct Output {
        /// This is the thread's last report.
        var isClosed = false
        /// The newest epoch first.
        var holdings: [Holding] = []
        var cachedCount = 0, droppedCount = 0, servedCount = 0, clientCount = 0
        var notices: [String] = []
    }

    let input = Mutex(Input())
    let output = Mutex(Output())
    /// The messages that answer the stage's own requests.
    let answers = Mutex<[(serial: Int, message: [UInt8])]>([])
    let wakeup: Wakeup

    init() throws(SystemCallError) { wakeup = try Wakeup() }
}

/// The thread of a cache. It alone waits for the disk, so a slow disk costs cached packets and nothing else.
///
/// `@unchecked Sendable`: made by the stage, then used by its own thread only.
final class CacheThread: @unchecked Sendable {
    /// The longest time between two turns; packets are written in batches.
    private static let turnInterval = Nanoseconds.milliseconds(50)
    private static let backlogInterval = Nanoseconds.milliseconds(5)

    private let mailbox: CacheMailbox
    private let folder: CacheFolder
    private let limits: PacketStore.Limits?
    private let stream: String
    private let isClosed: Bool?
    private let feed: FeedServer?
    private var poller: Poller
    private var packets: [UInt8] = []
    /// Bytes written since `at`, and the rate before that.
    private var meter = (at: Instant.zero, byteCount: 0, rate: 0)

    /// A thread's work for the stream called `stream`. Without `limits` it only reads.
    init(
        _ mailbox: CacheMailbox, folder: CacheFolder, limits: PacketStore.Limits?, stream: String,
        isClosed: Bool?, feed: (server: FeedServer, descriptor: Int32)?
    ) throws(SystemCallError) {
        let poller = try Poller()
        try poller.add(mailbox.wakeup.number, tag: 0, onEdge: true)
        if let feed { try poller.add(feed.descriptor, tag: 1) }
        self.poller = consume poller
        self.mailbox = mailbox
        self.folder = folder
        self.limits = limits
        self.stream = stream
        self.isClosed = isClosed
        self.feed = feed?.server
    }

    /// Runs until the stage stops it; what waits to be written is written first.
    func run() {
        let store = PacketStore(folder, limits: limits)
        if let isClosed { store.protect(isClosed: isClosed) }
        while true {
            var input = mailbox.input.withLock { input in
                swap(&input.packets, &packets)
                defer { input.request = nil }
                var taken = input
                taken.packets = []
                return taken
            }
            store.reader = input.state.reader
            let counts = write(to: store)
            if limits != nil, let (epoch, first) = input.state.origin { store.noteOrigin(first, of: epoch) }
            let now = MonotonicClock.now
            if let (serial, request) = input.request.take() {
                answer(request, serial: serial, from: store, now: now)
            }
            if !input.isStopping {
                feed?.run(
                    store, input.state, streamRate: streamRate(store, now), now: now)
            }
            publish(store, counts, live: input.state.live)
            if input.isStopping { return mailbox.output.withLock { $0.isClosed = true } }
            let interval = feed?.isBacklogged == true ? CacheThread.backlogInterval : CacheThread.turnInterval
            _ = try? poller.wait(until: now + interval)
        }
    }

    private func write(to store: PacketStore) -> (cached: Int, dropped: Int) {
        var counts = (cached: 0, dropped: 0)
        packets.withUnsafeBytes { bytes in
            var offset = 0
            while let record = FeedRecord(parsing: bytes.bytes, at: offset + 4) {
                let packet = UnsafeRawBufferPointer(rebasing: bytes[record.packet])
                switch store.write(
                    packet, epoch: bytes.bytes.uint32(at: offset), number: record.number, stream: stream)
                {
                case .stored: counts.cached += 1
                case .dropped: counts.dropped += 1
                case .unneeded: break
                }
                offset = record.packet.upperBound
            }
        }
        meter.byteCount += packets.count
        packets.removeAll(keepingCapacity: true)
        return counts
    }

    private func answer(_ request: FeedRequest, serial: Int, from store: PacketStore, now: Instant) {
        var answer = FeedAnswer(request, now: now)
        while !answer.isFinished, let message = answer.next(from: store, CacheState(), now: now) {
            mailbox.answers.withLock { $0.append((serial, message)) }
        }
    }

    /// Bytes a second: by the stream's clock, or as it arrives if that is faster.
    private func streamRate(_ store: PacketStore, _ now: Instant) -> Int {
        let milliseconds = Int((now - meter.at).count / 1_000_000)
        if milliseconds >= 2000 {
            meter = (
                now, 0, max(meter.byteCount * 1000 / milliseconds, store.epochs.last?.bytesPerSecond ?? 0)
            )
        }
        return meter.rate
    }

    private func publish(_ store: PacketStore, _ counts: (cached: Int, dropped: Int), live: UInt32?) {
        var holdings: [Holding] = []
        // Another stream's epochs are not for this stream's viewers. Those without a name are, if the user seeds them.
        for stored in store.epochs.reversed()
        where stream.isEmpty || stored.stream == stream || stored.stream.isEmpty && limits == nil {
            guard var holding = stored.holding, holdings.count < HoldsMessage.holdingLimit else { continue }
            (holding.milliseconds, holding.began) = (stored.milliseconds, stored.began)
            holding.origin = stored.origin
            holding.isLive = live == stored.epoch
            holdings.append(holding)
        }
        mailbox.output.withLock { output in
            output.holdings = holdings
            output.cachedCount += counts.cached
            output.droppedCount += counts.dropped
            output.servedCount = feed?.servedCount ?? 0
            output.clientCount = feed?.clientCount ?? 0
            output.notices += store.notices
        }
        store.notices.removeAll()
    }
}
