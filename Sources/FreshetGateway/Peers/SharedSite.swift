internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// Runs the ``SiteNode`` of one site for its connections, and keeps its messages until they take them.
///
/// Its connections may be on several threads.
final class SharedSite: Sendable {
    /// A page of a site.
    struct Page: Hashable {
        let site: SharedSite
        let id: SiteNode.PageID

        static func == (first: Page, second: Page) -> Bool {
            first.site === second.site && first.id == second.id
        }

        func hash(into hasher: inout Hasher) {
            hasher.combine(ObjectIdentifier(site))
            hasher.combine(id)
        }
    }

    /// What waits for one page's connection.
    struct Outbox {
        var messages: [PeerMessage] = []
        var paddingByteCount = 0
    }

    private struct State {
        let node: SiteNode
        /// The latest time that the node has been told. A thread may have read the clock before it waited for the lock.
        var now = Instant.zero
        var signals: [SiteNode.PageID: StreamSignal] = [:]
        var outboxes: [SiteNode.PageID: Outbox] = [:]
        /// The pages that wait for a grant.
        var ungranted: Set<SiteNode.PageID> = []
    }

    /// A page with so many messages waiting gets no signals. Its links then time out, and it gets no new ones.
    private static let outboxLimit = 256

    private let state: Mutex<State>

    init(firstLink: Int) { state = Mutex(State(node: SiteNode(firstLink: firstLink))) }

    func withNode<Result: Sendable>(_ body: (SiteNode) -> Result) -> Result {
        state.withLock { body($0.node) }
    }

    /// Calls `body` with a time that is `now` or later, and never goes back.
    func withNode<Result: Sendable>(at now: Instant, _ body: (SiteNode, Instant) -> Result) -> Result {
        state.withLock { state in
            state.now = max(state.now, now)
            return body(state.node, state.now)
        }
    }

    /// Has `signal` raised when there is something for page `id`.
    func setSignal(_ signal: StreamSignal?, for id: SiteNode.PageID) {
        state.withLock { state in
            state.signals[id] = signal
            state.ungranted.remove(id)
        }
    }

    /// Which chunks page `id` may be sent. One that `waits` for a grant is signalled when there are new ones.
    func grant(of id: SiteNode.PageID, waits: Bool) -> FeedGrant? {
        state.withLock { state in
            let grant = state.node.grant(of: id)
            if grant == nil, waits { state.ungranted.insert(id) }
            return grant
        }
    }

    /// Whether page `id` may have its replay. It is signalled at the next update.
    func replayGrant(of id: SiteNode.PageID) -> ReplayGrant {
        state.withLock { state in
            state.ungranted.insert(id)
            return state.node.replayGrant(of: id)
        }
    }

    /// Does what is due, and signals the pages that have something new. Removes and returns what waits for page `id`.
    func advance(to now: Instant, collecting id: SiteNode.PageID? = nil) -> Outbox? {
        state.withLock { state in
            state.now = max(state.now, now)
            for output in state.node.advance(to: state.now) {
                switch output {
                case .send(.signal, let page)
                where state.outboxes[page]?.messages.count ?? 0 >= Self.outboxLimit: break
                case .send(let message, let page):
                    state.outboxes[page, default: Outbox()].messages.append(message)
                    state.signals[page]?.raise()
                case .pad(let page, let byteCount):
                    state.outboxes[page, default: Outbox()].paddingByteCount += byteCount
                    state.signals[page]?.raise()
                case .wake: for page in exchange(&state.ungranted, with: []) { state.signals[page]?.raise() }
                }
            }
            return state.outboxes.isEmpty ? nil : id.flatMap { state.outboxes.removeValue(forKey: $0) }
        }
    }
}
