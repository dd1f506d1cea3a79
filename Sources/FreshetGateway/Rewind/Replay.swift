internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// The recording on its way to one browser, from one time on. Times are in Unix milliseconds.
final class Replay {
    /// What a page has asked for. Its `id` tells the answers from those to earlier requests.
    struct Request: Equatable {
        let id: Int64
        let time: Int64
        let transcodesAudio: Bool
    }

    /// No chunk is sent further ahead of the picture. The job holds up to two more seconds.
    private static let leadLimit: Int64 = 8000
    /// A longer step between two chunks is a gap, which takes no time to play.
    private static let longestStep: Int64 = 1000

    let request: Request
    let slot: RewindOffer.Slot
    /// True once it has sent a run, which ends the page's live feed.
    private(set) var hasBegun = false
    /// True once it has sent its last message.
    private(set) var hasEnded = false
    /// Where the page's picture is.
    var position: Int64
    var offer: RewindOffer { didSet { job?.setView(offer.view) } }
    private var job: RewindJob<ReplayRemuxer.Output>?
    private var outbox: ArraySlice<WebSocketMessage> = []
    private var run: UInt32 = 0
    private var chunkCount = 0
    private var byteCount = 0
    private var chunkRate = ChunkRate()
    private var rate: Int
    /// For the chunks that the page has not played: their times, and how long the replay has lasted up to each.
    private var unplayed: ArraySlice<(time: Int64, elapsed: Int64)> = []

    /// A replay for the client at `address`, which may have the `slot` of its last one. Nothing is read before its grant.
    init(
        _ request: Request, of offer: RewindOffer, for address: SocketAddress, on board: StreamBoard,
        slot: RewindOffer.Slot?
    ) throws(RewindOffer.Refusal) {
        try offer.check(
            request.time..<Int64.max, subject: "from \(WallTime(milliseconds: request.time).text) on")
        self.slot =
            if let slot { slot } else {
                try offer.takeSlot(in: offer.workers.replays, at: address, time: request.time, on: board)
            }
        self.request = request
        self.offer = offer
        position = request.time
        rate = offer.index.rate(at: request.time)
    }

    /// Raised when there may be something to send.
    var signal: StreamSignal? { job?.signal }

    var demand: ReplayDemand { ReplayDemand(rate: rate, lead: .milliseconds(lead)) }

    private var lead: Int64 {
        unplayed = unplayed.drop { $0.time < position }
        return (unplayed.last?.elapsed ?? 0) - (unplayed.first?.elapsed ?? 0)
    }

    /// The next message, and whether the page acknowledges it; `nil` when there is none now.
    func next() -> (message: WebSocketMessage, isMedia: Bool)? {
        if let message = outbox.popFirst() { return (message, false) }
        if job == nil {
            let remuxer = ReplayRemuxer(
                of: offer.index, from: request.time, view: offer.view,
                transcodesAudio: request.transcodesAudio)
            job = RewindJob(on: offer.workers, view: offer.view, step: remuxer.advance)
        }
        guard lead < Self.leadLimit, let output = job?.pop() else { return nil }
        switch output {
        case .chunk(let chunk, let microseconds): return (message(of: chunk, at: microseconds), true)
        case .header(let header):
            begin(header)
            return next()
        case .skipped: return (BrowserMessage.replay(request.id, state: "skipped"), false)
        case .end:
            hasEnded = true
            return (BrowserMessage.replay(request.id, state: "ended"), false)
        }
    }

    private func begin(_ header: ChunkHeader) {
        hasBegun = true
        run = UInt32(truncatingIfNeeded: SystemRandom.next())
        chunkCount = 0
        chunkRate = ChunkRate()
        outbox = BrowserMessage.beginning(of: run, header, replay: request.id)[...]
    }

    private func message(of chunk: MediaChunk, at microseconds: Int64) -> WebSocketMessage {
        let message = BrowserMessage.replayChunk(chunk, run: run, number: chunkCount, time: microseconds)
        chunkCount += 1
        chunkRate.noteChunk(at: chunk.microseconds, after: byteCount, isKeyframe: chunk.isKeyframe)
        byteCount += message.bytes.count
        rate = chunkRate.bytesPerSecond ?? rate
        let time = microseconds / 1000
        // Chunks of one time count too, so the lead limits every stream.
        let elapsed = unplayed.last.map { $0.elapsed + min(max(1, time - $0.time), Self.longestStep) }
        unplayed.append((time, elapsed ?? 0))
        return message
    }
}
