internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetNet
internal import FreshetWire
internal import Synchronization

/// Runs the ``SiteNode`` of one site for its connections, and keeps its messages until they take them.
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

    private struct State {
        let node: SiteNode
        var outboxes: [SiteNode.PageID: [PeerMessage]] = [:]
        var padding: [SiteNode.PageID: Int] = [:]
    }

    /// A page with so many messages waiting gets no signals. Its links then time out, and it gets no new ones.
    private static let outboxLimit = 256
    private static let paddingByteLimit = 1 << 20

    private let state: Mutex<State>

    init(firstLink: Int) { state = Mutex(State(node: SiteNode(firstLink: firstLink))) }

    func withNode<Result: Sendable>(_ body: (SiteNode) -> Result) -> Result {
        state.withLock { body($0.node) }
    }

    /// Does what is due. Returns whether any connection has something new to send.
    func advance(to now: Instant) -> Bool {
        state.withLock { state in
            let outputs = state.node.advance(to: now)
            for output in outputs {
                switch output {
                case .send(.signal, let page) where state.outboxes[page]?.count ?? 0 >= Self.outboxLimit:
                    break
                case .send(let message, let page): state.outboxes[page, default: []].append(message)
                case .pad(let page, let byteCount):
                    state.padding[page] = min(
                        state.padding[page, default: 0] + byteCount, Self.paddingByteLimit)
                case .wake: break
                }
            }
            return !outputs.isEmpty
        }
    }

    /// Removes and returns the messages for page `id`.
    func takeMessages(for id: SiteNode.PageID) -> [PeerMessage] {
        state.withLock { $0.outboxes.removeValue(forKey: id) ?? [] }
    }

    /// Removes and returns the bytes of padding for page `id`.
    func takePadding(for id: SiteNode.PageID) -> Int? {
        state.withLock { $0.padding.removeValue(forKey: id) }
    }
}
