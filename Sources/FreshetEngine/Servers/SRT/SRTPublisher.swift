internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// Passes what one SRT publisher sends to its channel, and counts the packets that libsrt could not recover.
final class SRTPublisher {
    /// Messages are written together, once in a turn or when there are so many bytes.
    private static let batchByteCount = 64 << 10
    private static let lossLogInterval = Nanoseconds.seconds(10)
    /// How much later than its latency the last packet of a closed connection may become due.
    private static let drainMargin = Nanoseconds.seconds(2)
    /// libsrt reports a peer's close and its timeout alike. An end after such a silence counts as a timeout.
    private static let silenceLimit = Nanoseconds.seconds(3)

    let socket: SRTSocket
    let admission: SRTAdmission
    let publisher: Publisher
    private let log: PublishLog
    private var batch: [UInt8] = []
    private var nextSequence: Int32
    private var lastWrite = MonotonicClock.now
    private var heldCount = 0
    private var unloggedLossCount = 0
    private var lossLogDeadline = Instant.zero
    /// Set once the connection has ended. libsrt then still holds the last packets until they are due.
    private var drainDeadline: Instant?

    init(_ socket: SRTSocket, _ admission: SRTAdmission, publisher: Publisher, log: PublishLog) {
        self.socket = socket
        self.admission = admission
        self.publisher = publisher
        self.log = log
        nextSequence = socket.firstSequence
    }

    /// Reads one message through `buffer`, if one is due.
    @discardableResult
    func receive(through buffer: UnsafeMutableRawBufferPointer) -> SRTSocket.Reception {
        let reception = socket.receive(into: buffer)
        guard case .message(let byteCount, let sequence) = reception else { return reception }
        // Sequence numbers have 31 bits. A peer without timed delivery may deliver out of order.
        let gap = Int((sequence &- nextSequence) & .max)
        if gap < 1 << 30 {
            if gap > 0 { publisher.countLoss(packetCount: gap) }
            unloggedLossCount += gap
            nextSequence = (sequence &+ 1) & .max
        }
        batch.append(contentsOf: UnsafeRawBufferPointer(rebasing: buffer[..<byteCount]))
        if batch.count >= SRTPublisher.batchByteCount { flush() }
        return reception
    }

    /// The connection has ended, and the listener no longer reports its messages.
    func beginDraining(at now: Instant) {
        drainDeadline = now + socket.receiveLatency + SRTPublisher.drainMargin
    }

    /// Writes what this turn has read; false when the publisher has ended.
    func finishTurn(through buffer: UnsafeMutableRawBufferPointer, at now: Instant) -> Bool {
        checkBuffer()
        var isDrained = false
        if let drainDeadline {
            while case .message = receive(through: buffer) {}
            isDrained = socket.unreadCount == 0 || now >= drainDeadline
        }
        flush()
        if unloggedLossCount > 0, isDrained || now >= lossLogDeadline {
            let packets = unloggedLossCount == 1 ? "1 packet" : "\(unloggedLossCount) packets"
            let text = "lost \(packets) of \(publisher.peer.name); raise srt-latency, or lower its bit rate"
            log.add(.warning, text, channel: admission.id.channel)
            (unloggedLossCount, lossLogDeadline) = (0, now + SRTPublisher.lossLogInterval)
        }
        if isDrained, now - lastWrite > SRTPublisher.silenceLimit {
            publisher.end("it has stopped sending")
        } else if isDrained {
            publisher.finish()
        }
        return !publisher.isEnded
    }

    /// Looks at the packets that libsrt holds for their latency, which may be longer than the channel's timeout.
    private func checkBuffer() {
        let count = socket.unreadCount
        if count > heldCount { publisher.noteActivity() }
        heldCount = count
        guard count > admission.packetCount / 32 * 31 else { return }
        publisher.end(
            "it is refused because its latency of \(socket.receiveLatency.count / 1_000_000) ms fills the buffer of "
                + "\(admission.packetCount) packets; lower its latency or bit rate, or send larger packets"
        )
    }

    private func flush() {
        if batch.isEmpty { return }
        batch.withUnsafeBytes(publisher.writeOrDrop)
        batch.removeAll(keepingCapacity: true)
        lastWrite = MonotonicClock.now
    }
}
