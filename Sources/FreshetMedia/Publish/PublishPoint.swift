package import FreshetCore
import Synchronization

/// Where encoders publish one stream. Servers admit publishers, one at a time, and an input reads them in turn.
package final class PublishPoint: Sendable {
    /// How much a message matters.
    package enum Level: Sendable { case info, warning }

    /// Why a publisher is not admitted.
    package enum Refusal: Error, Equatable, Sendable {
        /// No such stream, or the wrong key. A peer is not shown which.
        case denied
        /// Another publisher is alive, or the point has no capacity now; with the reason for the log.
        case busy(String)
    }

    /// What the API and the metrics show.
    package struct Status: Sendable {
        /// The connected publisher, and when it was admitted, in seconds since 1970.
        package var publisher: (peer: Publisher.Peer, startTime: Int)?
        /// Whether the last publisher has ended its stream on purpose; `nil` until it has ended.
        package var hasEndedInOrder: Bool?
        /// How many publishers were admitted.
        package var admittedCount = 0
        /// How many were refused.
        package var refusedCount = 0
        /// Bytes that came while too many were unread.
        package var droppedByteCount = 0
        /// Packets that SRT could not recover in time.
        package var lostPacketCount = 0
    }

    /// What a point shares with its publishers.
    final class Log: Sendable {
        let report: @Sendable (Level, String) -> Void
        let droppedByteCount = Atomic(0)
        let lostPacketCount = Atomic(0)

        init(_ report: @escaping @Sendable (Level, String) -> Void) { self.report = report }
    }

    private struct State {
        var latest: Publisher?
        /// Those that the input has not opened yet, the oldest first.
        var unread: [Publisher] = []
        var status = Status()
    }

    /// The input of a channel whose source is `publish`.
    package static let channelLocation = "publish:"
    /// What opening throws after ``endWait()``.
    package static let endedWait = StageError.failure("the wait for a publisher was ended")
    /// A publisher that has been silent so long is replaced by the next.
    package static let deadInterval = Nanoseconds.seconds(2)
    /// A publisher that has been silent so long is disconnected, unless the input has a timeout of its own.
    private static let defaultTimeout = Nanoseconds.seconds(10)
    private static let unreadLimit = 4

    /// The input that stands for it. It has no secret.
    package let location: String
    private let state = Mutex(State())
    private let event: ReadEvent
    private let mustEndWait = Atomic(false)
    private let log: Log

    /// A point without a publisher. `report` gets messages for the log on any thread, and may only call ``endWait()``.
    package init(location: String, report: @escaping @Sendable (Level, String) -> Void) throws(StageError) {
        event = try ReadEvent()
        self.location = location
        log = Log(report)
    }

    /// The publisher and the counters.
    package var status: Status {
        var (status, latest) = state.withLock { ($0.status, $0.latest) }
        if let latest, !latest.isEnded { status.publisher = (latest.peer, latest.startTime) }
        if let latest, latest.isEnded { status.hasEndedInOrder = latest.hasEndedInOrder }
        status.droppedByteCount = log.droppedByteCount.load(ordering: .relaxed)
        status.lostPacketCount = log.lostPacketCount.load(ordering: .relaxed)
        return status
    }

    /// Admits `peer`, whose key the caller has checked, unless another publisher is alive.
    /// - Parameter wakeServer: Called on any thread when the publisher has ended or is no longer full. It must not wait.
    package func admit(
        _ peer: Publisher.Peer, wakeServer: @escaping @Sendable () -> Void
    ) throws(Refusal) -> Publisher {
        try state.withLock { state throws(Refusal) in
            try PublishPoint.checkIsFree(state)
            let publisher: Publisher
            do throws(StageError) { publisher = try Publisher(peer, log: log, wakeServer: wakeServer) } catch
            {
                throw .busy(error.message)
            }
            state.latest?.end("it was silent, and another publisher replaces it")
            log.report(.info, "\(peer.name) has connected")
            state.latest = publisher
            state.unread.append(publisher)
            state.status.admittedCount += 1
            event.signal()
            return publisher
        }
    }

    /// Throws when a publisher would not be admitted now.
    package func checkIsFree() throws(Refusal) {
        try state.withLock { state throws(Refusal) in try PublishPoint.checkIsFree(state) }
    }

    private static func checkIsFree(_ state: State) throws(Refusal) {
        if let other = state.latest, !other.isEnded, other.silence < deadInterval {
            throw .busy("\(other.peer.name) is still sending")
        }
        guard state.unread.count < unreadLimit else {
            throw .busy("the streams of earlier publishers have not been read yet")
        }
    }

    /// Counts a peer that was refused.
    package func countRefusal() { state.withLock { $0.status.refusedCount += 1 } }

    /// Disconnects the publisher, if there is one.
    package func disconnect(because problem: String) { state.withLock { $0.latest }?.end(problem) }

    /// Makes the input's wait for a publisher fail with ``endedWait``, so that its thread can report something.
    package func endWait() {
        mustEndWait.store(true, ordering: .releasing)
        event.signal()
    }

    /// Lets the input wait again; true if ``endWait()`` was called since the last time.
    package func takeWaitRequest() -> Bool { mustEndWait.exchange(false, ordering: .acquiring) }

    /// How long ago a part of a frame has come from the last publisher.
    package var partialFrameSilence: Nanoseconds? { state.withLock { $0.latest }?.partialFrameSilence }

    /// Makes `publisher`, whose run has stopped, the first that the next run reads.
    func keep(_ publisher: Publisher) {
        state.withLock { $0.unread.insert(publisher, at: 0) }
        event.signal()
    }

    /// Waits for the next publisher, up to `timeout` unless that is zero.
    func nextPublisher(timeout: Nanoseconds) throws(StageError) -> (Publisher.Container, MediaBytes) {
        let limit = SilenceTimeout(timeout)
        while true {
            if let next = state.withLock({ $0.unread.isEmpty ? nil : $0.unread.removeFirst() }) {
                let silence = timeout > .zero ? timeout : PublishPoint.defaultTimeout
                // A channel logs the disconnection, and waits for the next publisher.
                let name = location == PublishPoint.channelLocation ? nil : location
                return (
                    next.peer.container,
                    PublisherBytes(next, timeout: silence, name: name, point: name == nil ? self : nil)
                )
            }
            if mustEndWait.load(ordering: .acquiring) { throw PublishPoint.endedWait }
            guard !limit.isOver, event.wait(milliseconds: limit.milliseconds(upTo: -1)) else {
                throw .failure("cannot open \(location): no publisher has come")
            }
        }
    }
}

extension MediaInput.Options {
    /// What messages call the input.
    package var name: String { location == PublishPoint.channelLocation ? "the published stream" : location }
}
