internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// A client's connection to one holder at a time.
final class FeedConnection: FeedLink {
    private let thread: ControlThread
    private var client: ControlClient?
    private var holder: Holder?
    private var isOpen = false
    /// The request that waits for the handshake.
    private var pending: FeedRequest?
    private var failure: String?

    init() throws(StageError) {
        do { thread = try ControlThread.forFeeds() } catch { throw .failure(error.message) }
    }

    /// Sends `request` to `holder`, on a new connection if the last request went to another.
    func send(_ request: FeedRequest, to holder: Holder) {
        // The holder may have closed an idle connection.
        while next() != nil {}
        if client == nil || holder.address != self.holder?.address || holder.pin != self.holder?.pin {
            close()
            self.holder = holder
            guard let pin = Base64URL.decode(holder.pin[...]), pin.count == 32 else {
                return failure = "has no valid fingerprint"
            }
            let url = ControlURL(
                host: SocketAddress(holder.address).host, port: holder.address.port, name: "feed", pin: pin)
            do { client = try ControlClient(url, seed: 0, thread: thread) } catch {
                return failure = "cannot be reached: \(error)"
            }
        }
        if isOpen { _ = client?.send(request.text) } else { pending = request }
    }

    /// The next event.
    func next() -> FeedEvent? {
        if let failure = failure.take() { return .failed(failure) }
        while let event = client?.next() {
            switch event {
            case .connected:
                isOpen = true
                if let request = pending.take() { _ = client?.send(request.text) }
            case .message(let bytes): return .message(bytes)
            case .disconnected(let reason): return end(isOpen ? "is gone: \(reason)" : "cannot be reached")
            case .refused(let reason): return end(isOpen ? "refuses: \(reason)" : "has another certificate")
            }
        }
        return nil
    }

    private func end(_ text: String) -> FeedEvent {
        close()
        return .failed(text)
    }

    /// Closes the connection.
    func close() { (client, isOpen, pending, failure) = (nil, false, nil, nil) }
}
