internal import FreshetCore
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// A stage's cache: a store and perhaps a feed, on a thread of their own. No call waits for the disk.
final class PacketCache {
    /// Bytes that may wait for the disk; more are dropped and counted.
    private static let queueLimit = 4 << 20
    /// With so many the thread is woken before its time.
    private static let wakeByteCount = 256 << 10

    /// Where the feed listens, and its certificate's fingerprint.
    let feed: (address: SocketAddress, pin: String)?
    /// The key of the feed's tickets.
    let key = SipKey(low: SystemRandom.next(), high: SystemRandom.next())
    /// The thread's last report.
    private(set) var status = CacheMailbox.Output()
    private let mailbox: CacheMailbox
    private let thread: LoopThread
    /// False for one that only keeps what its own reader has not reached.
    private let isStoring: Bool
    private var serial = 0
    private var overflowCount = 0
    private var hasToldOverflow = false

    /// Opens the folder of `options`, or a temporary one, and starts to listen.
    init(_ options: CacheOptions, stream: String, isReadOnly: Bool = false) throws(StageError) {
        let folder =
            try options.folder.isEmpty ? .temporary() : CacheFolder(options.folder, isReadOnly: isReadOnly)
        var serving: (server: FeedServer, descriptor: Int32)?
        var feed: (address: SocketAddress, pin: String)?
        if let address = options.address {
            do throws(ControlError) {
                let certificate = try ControlCertificate.kept(in: ControlCertificate.stateDirectory)
                let server = try ControlServer(
                    listen: address, certificate: certificate, limits: FeedServer.limits)
                serving = (FeedServer(server, key: key, bitRate: options.serveRate), server.descriptor)
                feed = (address.with(port: UInt16(clamping: server.port)), server.pin)
            } catch { throw .failure(error.message) }
        }
        let (mailbox, work): (CacheMailbox, CacheThread)
        do throws(SystemCallError) {
            mailbox = try CacheMailbox()
            work = try CacheThread(
                mailbox, folder: folder, limits: isReadOnly ? nil : options.limits, stream: stream,
                feed: serving)
        } catch { throw .failure(error.message) }
        guard let thread = LoopThread(name: "freshet-cache", { work.run() }) else {
            throw .failure("the system gives no more threads")
        }
        isStoring = options.isStoring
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
        if count >= PacketCache.wakeByteCount, count - packet.byteCount <= PacketCache.wakeByteCount + 16 {
            mailbox.wakeup.signal()
        }
    }

    /// Tells the thread which epoch still arrives, how far the stage's own reader is, and the era of new tickets.
    func update(live: UInt32?, reader: (epoch: UInt32, number: Int64)?, era: UInt32) {
        mailbox.input.withLock { ($0.live, $0.reader, $0.era) = (live, reader, era) }
    }

    /// Asks for packets as a peer would. The answer covers all that was stored before.
    func ask(_ request: FeedRequest) {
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

    /// Takes the thread's report into ``status`` and the stage's counters.
    func refresh(context: inout StageContext) {
        status = mailbox.output.withLock { output in
            defer { output.notices.removeAll() }
            return output
        }
        for notice in status.notices { context.report(.notice(notice)) }
        if overflowCount > 0, !hasToldOverflow {
            hasToldOverflow = true
            context.report(
                .notice("the cache's disk is too slow: packets are left out of it; the stream goes on"))
        }
        if isStoring { context.counters[.cached] = status.cachedCount }
        context.counters[.cacheDrops] = status.droppedCount + overflowCount
        context.counters[.served] = status.servedCount
    }
}
