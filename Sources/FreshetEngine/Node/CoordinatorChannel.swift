internal import FreshetCore
internal import FreshetNet

/// The way to a coordinator by ``ControlClient``: one WebSocket over TLS, made again by itself.
final class CoordinatorChannel: MemberChannel {
    let url: ControlURL
    /// Of all clients, one after the other.
    private let thread: ControlThread
    /// Watches the client of the moment, so that who waits for the channel need not know of another.
    private let poller: Poller
    private var client: ControlClient
    private var random: PRNG
    /// Why there is no connection now; taken by ``takeNotice()``.
    private var notice: String?
    private var hasNotice = false

    /// Connects to `url` from now on.
    init(_ url: ControlURL, random: inout PRNG) throws(StageError) {
        var seeds = PRNG(seed: random.next())
        let thread: ControlThread
        let client: ControlClient
        do throws(ControlError) {
            thread = try ControlThread()
            client = try ControlClient(url, seed: seeds.next(), filter: CoordinatorFilter(), thread: thread)
        } catch { throw .failure("\(error)") }
        do throws(SystemCallError) {
            let made = try Poller()
            try made.add(client.descriptor, tag: 0)
            poller = consume made
        } catch { throw .failure(error.message) }
        self.url = url
        self.thread = thread
        self.client = client
        self.random = seeds
    }

    override var descriptor: Int32 { poller.number }

    override var address: SocketAddress? { client.address }

    override func next() -> Event? {
        switch client.next() {
        case nil: return nil
        case .connected:
            hasNotice = false
            return .connected
        case .message(let text): return .message(text)
        case .disconnected(let reason):
            // Told once, not at every try.
            if !hasNotice { notice = reason }
            hasNotice = true
            return .disconnected
        case .refused(let reason): return .refused(reason)
        }
    }

    override func send(_ text: [UInt8]) { _ = client.send(text) }

    override func reopen() -> Bool {
        // The coordinator in charge may be none of the URL's.
        var url = url
        if url.pin != nil, let last = client.address, last.scope == 0 {
            url.otherPlaces.append(ControlPlace(host: last.host, port: last.port))
        }
        guard
            let next = try? ControlClient(
                url, seed: random.next(), filter: CoordinatorFilter(), thread: thread),
            (try? poller.add(next.descriptor, tag: 0)) != nil
        else { return false }
        poller.remove(client.descriptor)
        client = next
        return true
    }

    override func close() { client.close() }

    override func takeNotice() -> String? {
        defer { notice = nil }
        return notice
    }
}
