package import FreshetCore
package import FreshetWire

/// The answer to one ``FeedRequest``, read from a store message by message.
package struct FeedAnswer {
    /// The most packets in one message. They fit one write of the WebSocket.
    private static let packetLimit = 8

    let request: FeedRequest
    /// `done` has been given.
    package private(set) var isFinished = false
    /// Packets in the last message.
    private(set) var packetCount = 0
    private var wanted: RangeSet<Int64>
    private let waitDeadline: Instant

    /// An answer that begins at `now`.
    package init(_ request: FeedRequest, now: Instant) {
        self.request = request
        wanted = request.ranges
        waitDeadline = now + .milliseconds(request.waitMilliseconds)
    }

    /// The next message; `nil` while it waits for the live stream.
    package mutating func next(from store: any PacketArchive, _ state: CacheState, now: Instant) -> [UInt8]? {
        let epoch = request.epoch
        var message: [UInt8] = []
        packetCount = 0
        while request.backMilliseconds == nil, message.isEmpty,
            let run = store.held(of: epoch).intersection(wanted).ranges.first?.prefix(FeedAnswer.packetLimit)
        {
            wanted.remove(contentsOf: run)
            for number in run where store.append(epoch: epoch, number: number, to: &message) {
                packetCount += 1
            }
        }
        if !message.isEmpty { return message }
        let held = store.held(of: epoch).ranges
        var done = FeedDone(last: held.last.map { $0.upperBound - 1 }, isLive: state.live == epoch)
        done.isInterrupted = state.interrupted.contains(epoch)
        if done.isLive, now < waitDeadline, wanted.ranges.last?.upperBound ?? 0 > (done.last ?? -1) + 1 {
            return nil
        }
        if let back = request.backMilliseconds {
            done.next = store.seek(epoch: epoch, back: back)
        } else if let end = request.ranges.ranges.last?.upperBound {
            done.next = held.first { $0.upperBound > end }.map { max($0.lowerBound, end) }
        }
        isFinished = true
        return done.text
    }
}
