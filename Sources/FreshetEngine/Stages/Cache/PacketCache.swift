internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire
internal import Synchronization

/// A stage's cache: a store and perhaps a feed, on a thread of their own. No call waits for the disk.
final class PacketCache: LocalCache {
    /// Bytes that may wait for the disk; more are dropped and counted.
    private static let queueLimit = 4 << 20
    /// With so many the thread is woken before its time.
    private static let wakeByteCount = 256 << 10

    /// Where the feed listens, and its certificate's fingerprint.
    private let feed: (address: SocketAddress, pin: String)?
    /// The key of the feed's admission tokens.
    private let key = SipKey(low: SystemRandom.next(), high: SystemRandom.next())
    /// The thread's last report.
    private var status = CacheMailbox.Output()
    private let mailbox: CacheMailbox
    private let thread: LoopThread
    /// False for one that only keeps what its own reader has not reached.
    private let isStoring: Bool
    private let folder: String
    private var monitor: OutputMonitor?
    private var unreportedByteCount = 0
    private var serial = 0
    private var overflowCount = 0
    private var hasReportedOverflow = false

    /// Opens the folder of `options`, or a temporary one, and starts to listen.
    init(_ options: CacheOptions, stream: String, isReadOnly: Bool = false) throws(StageError) {
        let folder =
            try options.folder.isEmpty
            ? .temporary() : CacheFolder(options.folder, isReadOnly: isReadOnly, rule: options.fileRule)
        var serving: (server: FeedServer, descriptor: Int32)?
        var feed: (address: SocketAddress, pin: String)?
        if let address = options.address {
            do throws(ControlError) {
                let listener = try FeedListener(
                    at: address, isDualStack: options.servesBothVersions,
                    certificate: try .kept(in: ControlCertificate.stateDirectory))
                serving = (
                    FeedServer(listener, key: key, bitRate: options.serveRate), listener.server.descriptor
                )
                feed = (listener.address, listener.server.pin)
            } catch { throw .failure(error.message) }
        }
        let (mailbox, work): (CacheMailbox, CacheThread)
        do throws(SystemCallError) {
            mailbox = try CacheMailbox()
            work = try CacheThread(
                mailbox, folder: folder, limits: isReadOnly ? nil : options.limits, stream: stream,
                isClosed: options.isClosed, feed: serving)
        } catch { throw .failure(error.message) }
        guard let thread = LoopThread(name: "freshet-cache", { work.run() }) else {
            throw .failure("the system gives no more threads")
        }
        isStoring = options.isStoring
        (self.folder, monitor) = (options.folder, OutputMonitor(options.health))
        self.feed = feed
        self.mailbox = mailbox
        self.thread = thread
    }

    deinit {
        stop()
        thread.join()
    }

    private func stop() {
        mailbox.input.withLock { $0.isStopping = true }
        mailbox.wakeup.signal()
    }

    /// Stops serving. True once all that waited is written and the counts are final; the later stages do not wait for that.
    func close(context: inout StageContext) -> Bool {
        stop()
        refresh(context: &context)
        context.isLingering = true
        return status.isClosed
    }

    /// Queues an RTP packet for the disk.
    func store(_ packet: RawSpan, epoch: UInt32, number: Int64) {
        let count = packet.withUnsafeBytes { bytes in
            mailbox.input.withLock { input -> Int? in
                guard input.packets.count < PacketCache.queueLimit,
                    (0..<FeedRecord.numberLimit).contains(number)
                else { return nil }
                withUnsafeBytes(of: epoch.bigEndian) { input.packets.append(contentsOf: $0) }
                FeedRecord.appendHeader(number: number, byteCount: bytes.count, to: &input.packets)
                input.packets.append(contentsOf: bytes)
                return input.packets.count
            }
        }
        guard let count else { return overflowCount += 1 }
        unreportedByteCount &+= packet.byteCount
        if count >= PacketCache.wakeByteCount, count - packet.byteCount <= PacketCache.wakeByteCount + 16 {
            mailbox.wakeup.signal()
        }
    }

    var holdings: [Holding] { status.holdings }
    var clientCount: Int { status.clientCount }

    func update(_ state: CacheState, context: inout StageContext) {
        mailbox.input.withLock { $0.state = state }
        refresh(context: &context)
    }

    func advertise(seen: PeerAddress?, context: inout StageContext) -> (
        address: PeerAddress, pin: String, key: SipKey
    )? {
        guard let (bound, pin) = feed else { return nil }
        let seen = seen.map { SocketAddress($0) } ?? .loopback(bound.family, port: 0)
        let isOwn = seen.isLoopback || NetworkInterface.isLocal(seen)
        var host = bound
        if bound.isAny {
            // An IPv6 socket takes both versions, and peers have that of the tree.
            let family = bound.family == .ipv6 ? seen.family : .ipv4
            let fits = isOwn && !seen.isLoopback && seen.family == family
            host = fits ? seen : NetworkInterface.outside(family) ?? .loopback(family, port: 0)
        }
        if !isOwn {
            let consequence = "it serves only its own network, unless TCP port \(bound.port) is forwarded"
            context.report(.notice("this host is behind a NAT: \(consequence)"))
        }
        return (host.with(port: bound.port).peerAddress, pin, key)
    }

    /// Requests packets as a peer would. The answer covers all that was stored before.
    func fetch(_ request: FeedRequest) {
        serial += 1
        mailbox.input.withLock { [serial] in $0.request = (serial, request) }
        mailbox.wakeup.signal()
    }

    /// The messages that have come in answer to the last request.
    func takeAnswers() -> [[UInt8]] {
        let answers = mailbox.answers.withLock { answers in
            defer { answers.removeAll() }
            return answers
        }
        return answers.filter { $0.serial == serial }.map(\.message)
    }

    /// Takes the thread's report into the stage's counters.
    func refresh(context: inout StageContext) {
        status = mailbox.output.withLock { output in
            defer { output.notices.removeAll() }
            return output
        }
        for notice in status.notices { context.report(.notice(notice)) }
        if overflowCount > 0, !hasReportedOverflow {
            hasReportedOverflow = true
            context.report(
                .notice("the cache's disk is too slow: packets are left out of it; the stream goes on"))
        }
        if isStoring { context.counters[.cached] = status.cachedCount }
        context.counters[.cacheDrops] = status.droppedCount + overflowCount
        context.counters[.served] = status.servedCount
        let dropped = status.droppedCount + overflowCount
        monitor?.note(
            offered: status.cachedCount + dropped, dropped: dropped, now: context.now,
            failure: "cannot write to the cache \(folder)")
        monitor?.add(byteCount: unreportedByteCount)
        unreportedByteCount = 0
    }
}
