internal import FreshetCore
internal import FreshetNet
internal import FreshetCoordinator
internal import FreshetWire

/// Of several coordinators, lets this one serve only the streams that it is in charge of, and sends all other clients on.
///
/// A client of any other stream waits for a fresh read of etcd, so no redirect rests on an old directory.
final class StreamRouter {
    private struct Waiter {
        let stream: String
        let lookup: Int
        let isJoining: Bool
        var texts: [[UInt8]]
    }

    /// Messages of a waiting client that are kept. A source sends two before it is welcomed.
    private static let textLimit = 8
    /// How long an assigned stream may have no member.
    private static let idleLimit = Nanoseconds.seconds(60)

    private let cluster: any Cluster
    private let server: ControlServer
    private(set) var state: ClusterState
    private var lookupCount = 0
    private var waiters: [UInt32: Waiter] = [:]
    /// The connections that understand a redirect.
    private var followers: Set<UInt32> = []
    /// The streams that are directed here, and when each last had members.
    private var directed: [String: (revision: Int64, lastUse: Instant)] = [:]
    private var reviewDeadline = Instant.zero

    init(_ cluster: any Cluster, server: ControlServer) {
        self.cluster = cluster
        self.server = server
        state = cluster.snapshot.state
    }

    /// When ``update(now:isInUse:)`` is due if the cluster does not wake the loop.
    var nextDeadline: Instant? { directed.isEmpty ? nil : min(state.deadline, reviewDeadline) }

    /// False from the moment that the streams directed here may have gone to another coordinator.
    var mayDirect: Bool { MonotonicClock.now < state.deadline }

    /// Reads the cluster's state, and returns the streams that must no longer be directed here.
    func update(now: Instant, isInUse: (String) -> Bool) -> [String] {
        let (former, formerCount) = (state.directory, lookupCount)
        (state, lookupCount) = cluster.snapshot
        let isUnchanged = lookupCount == formerCount && state.directory == former
        if isUnchanged, now < reviewDeadline, now < state.deadline { return [] }
        reviewDeadline = now + .milliseconds(250)
        var lost: [String] = []
        for (name, entry) in directed {
            if state.route(name, now: now) != .here(revision: entry.revision) {
                lost.append(name)
                directed[name] = nil
                cluster.log("stream '\(name)' is no longer coordinated here")
            } else if isInUse(name) {
                directed[name]?.lastUse = now
            } else if now - entry.lastUse >= StreamRouter.idleLimit {
                directed[name]?.lastUse = now
                cluster.release(name)
            }
        }
        for name in state.directory.streams(of: state.own.lease) where directed[name] == nil {
            guard case .here(let revision) = state.route(name, now: now) else { continue }
            directed[name] = (revision, now)
            cluster.log("stream '\(name)' is coordinated here (revision \(revision))")
        }
        return lost
    }

    /// True when `stream` is directed here. Otherwise `connection` waits with its first message, `text`.
    func admits(
        _ connection: UInt32, to stream: String, features: Features, isJoining: Bool, text: [UInt8]
    ) -> Bool {
        if features.contains(.redirect) { followers.insert(connection) }
        if directed[stream] != nil { return true }
        let lookup = cluster.lookUp(stream, assigns: isJoining)
        waiters[connection] = Waiter(stream: stream, lookup: lookup, isJoining: isJoining, texts: [text])
        return false
    }

    /// Keeps `text` if `connection` waits.
    func holds(_ text: [UInt8], from connection: UInt32) -> Bool {
        guard let count = waiters[connection]?.texts.count else { return false }
        if count < StreamRouter.textLimit {
            waiters[connection]?.texts.append(text)
        } else {
            server.close(connection, reason: "it sent too much before it was welcomed")
        }
        return true
    }

    /// Answers the clients whose lookup is done. Returns those that stay here, with their messages.
    func settle(now: Instant) -> [(connection: UInt32, texts: [[UInt8]])] {
        var admitted: [(connection: UInt32, texts: [[UInt8]])] = []
        for (connection, waiter) in waiters where waiter.lookup <= lookupCount {
            waiters[connection] = nil
            if directed[waiter.stream] != nil {
                admitted.append((connection, waiter.texts))
            } else if !waiter.isJoining, state.hasEtcd, state.route(waiter.stream, now: now) == .unassigned {
                server.send(StreamPage.stream(waiter.stream, among: [:], now), to: connection)
            } else {
                sendOn(connection, of: waiter.stream, isMember: false, now: now)
            }
        }
        return admitted
    }

    /// Closes `connection`, and names the coordinator of `stream` if there is one.
    func sendOn(_ connection: UInt32, of stream: String, isMember: Bool, now: Instant) {
        guard case .elsewhere(let address) = state.route(stream, now: now) else {
            let reason =
                !state.hasEtcd
                ? "the coordinator cannot reach etcd, so it takes no new stream"
                : isMember || state.route(stream, now: now) == .suspended || !mayDirect
                    ? "the stream is changing its coordinator" : "every coordinator has its limit of streams"
            return server.close(connection, reason: reason)
        }
        let follows = followers.contains(connection)
        var leave = LeaveMessage(reason: "the stream's coordinator is at \(address); use that address")
        leave.elsewhere = address
        server.send(ControlMessage.leave(leave).text, to: connection)
        server.close(connection, reason: leave.reason, isRefusal: !follows)
    }

    /// Answers a member's report, so that the member can tell a frozen coordinator from a quiet one.
    func acknowledge(_ connection: UInt32) {
        if followers.contains(connection) {
            server.send(ControlMessage.probeReply(ProbeMessage()).text, to: connection)
        }
    }

    /// `message` as a member of `stream` gets it: a welcome names the revision and the other coordinators.
    func stamped(_ message: ControlMessage, of stream: String, for connection: UInt32) -> ControlMessage {
        guard case .welcome(var welcome) = message, followers.contains(connection) else { return message }
        welcome.revision = directed[stream]?.revision ?? 0
        welcome.coordinators = state.peers.prefix(WelcomeMessage.coordinatorLimit).map(\.address)
        return .welcome(welcome)
    }

    /// `connection` has closed.
    func forget(_ connection: UInt32) {
        waiters[connection] = nil
        followers.remove(connection)
    }

    /// Gives the streams `names` to other coordinators. None is directed here afterwards.
    func resign(_ names: [String]) {
        cluster.resign(names)
        state = cluster.snapshot.state
        directed = [:]
    }

    /// The page `/promise`, which other coordinators ask for while they cannot reach etcd.
    func promisePage() -> [UInt8] {
        var writer = JSONWriter()
        writer.object { $0.member("leases", cluster.promise()) }
        return writer.bytes
    }
}
