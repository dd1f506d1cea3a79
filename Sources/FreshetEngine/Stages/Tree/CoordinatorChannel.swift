internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay

/// The connection to a coordinator by ``ControlClient``: one WebSocket over TLS, made again by itself.
final class CoordinatorChannel: MemberChannel {
    private var url: ControlURL
    /// Of all clients, one after the other.
    private let thread: ControlThread
    /// Shared by the clients, so that the channel keeps its descriptor. A poller would not do: Linux nests only five.
    private let wakeup: Wakeup
    private let isEager: Bool
    private var client: ControlClient
    private var random: PRNG
    /// Why there is no connection now; taken by ``takeNotice()``.
    private var notice: String?
    /// The first reason of the present outage.
    private(set) var outage: String?

    /// Connects to `url` from now on, on the thread `shared` or one of its own. One that `isEager` tries more often, so as
    /// not to miss the start of a stream.
    init(_ url: ControlURL, thread shared: ControlThread? = nil, isEager: Bool = false, random: inout PRNG)
        throws(StageError)
    {
        var seeds = PRNG(seed: random.next())
        let thread: ControlThread
        let client: ControlClient
        let wakeup: Wakeup
        do { wakeup = try Wakeup() } catch { throw .failure(error.message) }
        do throws(ControlError) {
            if let shared { thread = shared } else { thread = try ControlThread() }
            client = try ControlClient(
                url, seed: seeds.next(), filter: CoordinatorFilter(), thread: thread, wakeup: wakeup,
                isEager: isEager)
        } catch { throw .failure("\(error)") }
        self.wakeup = wakeup
        self.url = url
        self.isEager = isEager
        self.thread = thread
        self.client = client
        self.random = seeds
    }

    override var descriptor: Int32 { wakeup.number }

    override var address: SocketAddress? { client.address }

    override func next() -> Event? {
        switch client.next() {
        case nil: return nil
        case .connected: return .connected
        case .message(let text):
            // Not on connecting: in a takeover the others redirect to the dead one, again and again.
            outage = nil
            return .message(text)
        case .disconnected(let reason):
            // Told once, not at every try.
            if outage == nil { (notice, outage) = (reason, reason) }
            return .disconnected
        case .refused(let reason): return .refused(reason)
        }
    }

    override func send(_ text: [UInt8]) { _ = client.send(text) }

    /// The URL with the coordinators that have been named since: the one in charge may be none of the first ones.
    var currentURL: ControlURL {
        var url = url
        if url.pin != nil { url.otherEndpoints += client.learnedEndpoints }
        return url
    }

    override func reopen() -> Bool {
        url = currentURL
        guard
            let next = try? ControlClient(
                url, seed: random.next(), filter: CoordinatorFilter(), thread: thread, wakeup: wakeup,
                isEager: isEager)
        else { return false }
        (client, notice) = (next, nil)
        return true
    }

    override func close() { client.close() }

    override func takeNotice() -> String? {
        defer { notice = nil }
        return notice
    }
}
