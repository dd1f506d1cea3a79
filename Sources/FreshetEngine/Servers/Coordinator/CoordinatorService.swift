package import FreshetCore
public import FreshetNet
internal import FreshetTrust
internal import FreshetCoordinator
package import FreshetWire
internal import Synchronization

/// A coordinator at work: ``Coordinator`` state machines, one per stream, behind a TLS port, on a
/// thread of their own.
///
/// In nobody's data path: media goes on while it is away. Safe to use from any thread; ends when it is let go.
public final class CoordinatorService: Sendable {
    private let board: CoordinatorBoard
    private let server: ControlServer
    private let wakeup: Wakeup
    private let thread: LoopThread
    private let options: CoordinatorOptions
    private let pinBytes: [UInt8]
    private let certificate: ControlCertificate
    private let cluster: (any Cluster)?

    /// Starts a coordinator as `options` say.
    public static func start(_ options: CoordinatorOptions) throws(ControlError) -> CoordinatorService {
        try CoordinatorService(options) { _ in nil }
    }

    /// Starts a coordinator that shares its streams with others, by the cluster that `join` makes.
    package init(
        _ options: CoordinatorOptions, join: (ClusterSeat) throws(ControlError) -> (any Cluster)?
    ) throws(ControlError) {
        self.options = options
        if options.requiresToken { do { _ = try Sodium() } catch { throw .failure(error.message) } }
        let certificate = try options.certificate()
        do throws(SystemCallError) { wakeup = try Wakeup() } catch { throw .failure(error.message) }
        server = try ControlServer(
            listen: try options.listenAddress(), certificate: certificate, limits: options.limits)
        pinBytes = certificate.pin
        self.certificate = certificate
        board = CoordinatorBoard()
        // Checked here, so that the thread cannot fail by it.
        _ = try certificate.derivedKey(label: "")
        cluster = try join(
            ClusterSeat(
                host: options.reachableHost, port: UInt16(clamping: server.port), pin: pinBytes,
                wake: { [wakeup] in wakeup.signal() }))
        let loop = CoordinatorStart(
            options: options, certificate: certificate, server: server, wakeup: wakeup, board: board,
            cluster: cluster)
        let thread = LoopThread(name: "freshet-coord") { loop.run() }
        guard let thread else { throw .failure("the system gives no more threads") }
        self.thread = thread
    }

    deinit { stop() }

    /// Closes all connections and ends. Members keep streaming, and come back when there is a coordinator again.
    public func stop() {
        board.isStopping.store(true, ordering: .relaxed)
        wakeup.signal()
        thread.join()
        server.close()
    }

    /// The TCP port.
    public var port: Int { server.port }

    /// A line for the log about connections that were turned away; at most one a minute.
    package func nextWarning(at now: Instant) -> String? { server.nextWarning(at: now) }

    /// A warning if it listens on all of IPv4, and this host has only IPv6.
    package var addressWarning: String? {
        guard let address = try? options.listenAddress(), address.isAny, address.family == .ipv4,
            NetworkInterface.outside(.ipv4) == nil, NetworkInterface.outside(.ipv6) != nil
        else { return nil }
        return
            "other hosts cannot join, since this one has no IPv4 address; for IPv6, listen at '[::]:\(port)'"
    }

    /// The pin of the certificate, as join URLs carry it.
    public var pin: String { server.pin }

    /// Where members of the stream `name` go: the URL to give to viewers, with the pin and the token. `host` takes the
    /// place of the address that others reach this host by.
    public func joinURL(name: String, host: String? = nil) -> ControlURL {
        var url = ControlURL(
            host: host ?? options.reachableHost, port: UInt16(truncatingIfNeeded: server.port), name: name,
            pin: pinBytes, token: options.token)
        // A host that was asked for stands for all coordinators.
        guard host == nil, options.publicHost.isEmpty, let state = cluster?.snapshot.state,
            let own = ControlEndpoint(state.own.address)
        else { return url }
        (url.host, url.port) = (own.host, own.port)
        url.otherEndpoints = state.peers.prefix(ControlURL.endpointLimit - 1).compactMap {
            ControlEndpoint($0.address)
        }
        return url
    }

    /// Where the source of the stream `name` goes: ``joinURL(name:host:)`` with what lets it be the source, which is
    /// nobody else's to see.
    public func sourceURL(name: String) throws(ControlError) -> ControlURL {
        var url = joinURL(name: name)
        url.sourceToken = try options.sourceToken(of: name, certificate)
        return url
    }

    /// Members of the stream `name`, the source counted.
    public func memberCount(name: String) -> Int { board.counts.withLock { $0[name]?.members ?? 0 } }

    /// Viewers and relays of the stream `name` that are connected.
    public func viewerCount(name: String) -> Int { board.counts.withLock { $0[name]?.viewers ?? 0 } }

    /// The trees of the renditions of the stream `name`; none for a stream without any.
    package func renditions(of name: String) -> [Rendition: RenditionCounts] {
        board.counts.withLock { $0[name]?.renditions ?? [:] }
    }

    /// The names of the streams that have members.
    public var streamNames: [String] { board.counts.withLock { $0.keys.sorted() } }

    /// The JSON page of the stream `name`, or without one the list of streams, once the coordinator's thread has made it.
    package func page(of name: String?) -> HTTPAnswer {
        let request = PageRequest(name: name)
        board.pageRequests.withLock { $0.append(request) }
        wakeup.signal()
        return request.answer
    }

    /// Why `token` may not look at the stream `name`, or with an empty name at all streams; `nil` when it may.
    package func refusal(of token: String, lookingAt name: String) -> String? {
        AccessControl(options, certificate).refusal(of: token, stream: name, role: .inspect)
    }

    /// The streams, at most a second ago; empty unless the options say `isMonitored`.
    package var summary: CoordinatorSummary { board.summary.withLock { $0 } }

    /// Connections that are open.
    public var connectionCount: Int { server.connectionCount }
}

/// The tree of one rendition.
package struct RenditionCounts: Equatable, Sendable {
    /// Its viewers, how many have come from another rendition, and its bit rate in kilobits a second.
    package let viewers: Int, switches: Int, kilobits: Int
}

/// What the coordinator's thread tells others, and they it.
final class CoordinatorBoard: Sendable {
    /// How many are in one stream.
    struct Counts: Equatable {
        var members = 0
        var viewers = 0
        var renditions: [Rendition: RenditionCounts] = [:]
    }

    let isStopping = Atomic(false)
    let summary = Mutex(CoordinatorSummary())
    let pageRequests = Mutex<[PageRequest]>([])
    let counts = Mutex<[String: Counts]>([:])
}
