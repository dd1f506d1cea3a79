internal import FreshetCore
internal import FreshetWire

/// The answer to one ``FeedRequest``, read from a store message by message.
struct FeedAnswer {
    /// The most packets in one message. They fit one write of the WebSocket.
    private static let packetLimit = 8

    let request: FeedRequest
    /// `done` has been given.
    private(set) var isFinished = false
    /// Packets in the last message.
    private(set) var packetCount = 0
    private var wanted: RangeSet<Int64>
    private let waitDeadline: Instant

    init(_ request: FeedRequest, now: Instant) {
        self.request = request
        wanted = request.ranges
        waitDeadline = now + .milliseconds(request.waitMilliseconds)
    }

    /// The next message; `nil` while it waits for the live stream, which is of epoch `live`.
    mutating func next(from store: PacketStore, live: UInt32?, now: Instant) -> [UInt8]? {
        let epoch = request.epoch
        var message: [UInt8] = []
        packetCount = 0
        while request.backMilliseconds == nil, message.isEmpty,
            let run = store[epoch]?.held.intersection(wanted).ranges.first?.prefix(FeedAnswer.packetLimit)
        {
            wanted.remove(contentsOf: run)
            for number in run {
                guard let packet = store.read(epoch: epoch, number: number) else { continue }
                FeedRecord.appendHeader(number: number, byteCount: packet.count, to: &message)
                message.append(contentsOf: packet)
                packetCount += 1
            }
        }
        if !message.isEmpty { return message }
        var done = FeedDone(last: store[epoch]?.holding?.last, isLive: live == epoch)
        if done.isLive, now < waitDeadline, wanted.ranges.last?.upperBound ?? 0 > (done.last ?? -1) + 1 {
            return nil
        }
        if let back = request.backMilliseconds {
            done.next = store.seek(epoch: epoch, back: back)
        } else if let end = request.ranges.ranges.last?.upperBound {
            done.next = store[epoch]?.held.ranges.first { $0.upperBound > end }.map {
                max($0.lowerBound, end)
            }
        }
        isFinished = true
        return done.text
    }
}
