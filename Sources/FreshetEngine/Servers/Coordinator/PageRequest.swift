internal import FreshetCore
internal import FreshetNet
internal import FreshetCoordinator
internal import Synchronization

/// An HTTP server's request for a ``StreamPage``, which only the coordinator's thread can make.
final class PageRequest: Sendable {
    private static let timeout = Nanoseconds.seconds(5)

    private let name: String?
    private let page = Mutex<(status: Int, body: [UInt8])?>(nil)

    /// A request for the stream `name`, or without one for the list of streams.
    init(name: String?) { self.name = name }

    /// Makes the page; on the coordinator's thread.
    func fulfil(from streams: [String: CoordinatedStream], cluster: ClusterState?, _ now: Instant) {
        let made =
            name.map { (streams[$0] == nil ? 404 : 200, StreamPage.stream($0, among: streams, now)) }
            ?? (200, StreamPage.list(streams.values.sorted { $0.name < $1.name }, cluster: cluster))
        page.withLock { $0 = made }
    }

    /// The response that waits for the page.
    var answer: HTTPAnswer {
        let deadline = MonotonicClock.now + PageRequest.timeout
        return .later { [self] in
            if let (status, body) = page.withLock({ $0 }) { return .json(status: status, body) }
            if MonotonicClock.now < deadline { return nil }
            return .json(status: 503, StreamPage.error("the coordinator does not respond"))
        }
    }
}
