internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetNet

/// One browser's replays: admits each request, and sends its chunks as far as the site's budget allows.
final class ReplayFeed {
    private let board: StreamBoard
    private let member: AudienceMember
    private let address: SocketAddress
    private var replay: Replay?
    /// The request that waits for the next look at the offer.
    private var request: Replay.Request?
    private var refusal: WebSocketMessage?

    init(for member: AudienceMember, at address: SocketAddress, on board: StreamBoard) {
        self.board = board
        self.member = member
        self.address = address
    }

    /// True while the page takes the recording in place of the live feed.
    var hasBegun: Bool { replay?.hasBegun == true }
    var signal: StreamSignal? { replay?.signal }

    func play(_ next: Replay.Request) { request = next }

    func notePosition(_ time: Int64) { replay?.position = time }

    func stop() {
        request = nil
        if replay.take() != nil { member.endReplay(at: MonotonicClock.now) }
    }

    /// Follows what the page may have now, which is `nil` without `rewind`.
    func update(_ offer: RewindOffer?) {
        guard let wanted = request ?? replay?.request else { return }
        guard let offer else {
            return refuse(wanted, .init(status: 404, reason: "the channel has no rewind"))
        }
        replay?.offer = offer
        guard request.take() != nil else { return }
        do { replay = try Replay(wanted, of: offer, for: address, on: board, slot: replay?.slot) } catch {
            refuse(wanted, error)
        }
    }

    /// The next message; `nil` when there is none now.
    func next(now: Instant) -> WebSocketMessage? {
        guard let replay, refusal == nil else { return refusal.take() }
        switch member.grant(for: replay.demand, at: now) {
        case .waiting: return nil
        case .refused:
            let reason = "your network's connection has no capacity for a replay; try again later"
            refuse(replay.request, .init(status: 503, reason: reason))
            return refusal.take()
        case .granted(let byteLimit):
            guard member.mediaByteCount < byteLimit, let (message, isMedia) = replay.next() else {
                return nil
            }
            if isMedia { member.noteMedia(message.bytes.count, dueAt: now, at: now) }
            if replay.hasEnded { stop() }
            return message
        }
    }

    private func refuse(_ request: Replay.Request, _ error: RewindOffer.Refusal) {
        stop()
        refusal = BrowserMessage.replay(request.id, state: "refused", refusal: error)
    }
}
