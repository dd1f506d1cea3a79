import FreshetCore

/// Connections between the hosts of a fault sweep. A message takes a fixed time and is never lost, but waits while its
/// route is cut, and behind the datagrams in the upstream queue of a branch.
final class SimulatedTCP {
    /// What a host listens for.
    enum Port { case coordinator, feed }

    /// What arrives at one end of a connection.
    enum Event {
        case opened
        case message([UInt8])
        case closed(String, isRefusal: Bool)
    }

    /// One end of a connection.
    final class End {
        let host: Int32, remoteHost: Int32
        let number: UInt32
        let port: Port
        /// What has arrived, and has not been read.
        var events: [Event] = []
        fileprivate weak var peer: End?
        fileprivate var isClosed = false

        fileprivate init(host: Int32, remoteHost: Int32, number: UInt32, port: Port) {
            (self.host, self.remoteHost, self.number, self.port) = (host, remoteHost, number, port)
        }

        func next() -> Event? { events.isEmpty ? nil : events.removeFirst() }
    }

    /// An open port, and the connections that it has accepted.
    final class Listener { var ends: [End] = [] }

    private struct Segment {
        var due: Instant
        /// The receiving end; for a SYN, which has no `event`, the sending one.
        let end: End
        let event: Event?
    }

    private static let delay = Nanoseconds.milliseconds(10)
    /// Between two attempts to get through a cut link.
    private static let retryInterval = Nanoseconds.milliseconds(200)

    /// The world's time.
    var now = Instant.zero
    /// Hosts for which something is in flight since the world last looked, and when it arrives.
    var wakeUps: [(host: Int32, at: Instant)] = []
    private let plan: SweepPlan
    private var inFlight: [[Segment]]
    private var open: [[End]]
    private var listeners: [[Port: Listener]]
    /// By segment, when the last datagram leaves its upstream queue.
    private var queueEnds: [Int32: Instant] = [:]
    private var connectionCount: UInt32 = 0

    init(_ plan: SweepPlan) {
        let count = plan.hostCount
        self.plan = plan
        (inFlight, open) = (Array(repeating: [], count: count), Array(repeating: [], count: count))
        listeners = Array(repeating: [:], count: count)
    }

    /// Opens `port` of `host`.
    func listen(at host: Int32, _ port: Port) -> Listener {
        let listener = Listener()
        listeners[Int(host)][port] = listener
        return listener
    }

    /// Connects after `wait`. TCP, TLS and WebSocket take three round trips.
    func connect(from host: Int32, to remoteHost: Int32, _ port: Port, after wait: Nanoseconds = .zero) -> End
    {
        connectionCount += 1
        let end = End(host: host, remoteHost: remoteHost, number: connectionCount, port: port)
        open[Int(host)].append(end)
        post(Segment(due: now + wait + SimulatedTCP.delay * 5, end: end, event: nil), to: remoteHost)
        return end
    }

    /// Sends `event` to the other end of `end`.
    func send(_ event: Event, from end: End) {
        guard !end.isClosed, let peer = end.peer else { return }
        let segment = plan.segment(of: end.host)
        let queueEnd = segment == plan.segment(of: peer.host) ? nil : queueEnds[segment]
        let due = max(now + SimulatedTCP.delay, queueEnd ?? now)
        post(Segment(due: due, end: peer, event: event), to: peer.host)
    }

    /// A datagram of `host` has left its segment at `departure`.
    func noteUpstream(of host: Int32, departure: Instant) {
        if plan.branches != nil { queueEnds[plan.segment(of: host)] = departure }
    }

    /// Closes `end`, behind what it has sent.
    func close(_ end: End, reason: String = "it has closed the connection", isRefusal: Bool = false) {
        send(.closed(reason, isRefusal: isRefusal), from: end)
        end.isClosed = true
        open[Int(end.host)].removeAll { $0 === end }
    }

    /// The process on `host` has ended.
    func closeAll(of host: Int32) {
        for end in open[Int(host)] { close(end) }
        listeners[Int(host)] = [:]
    }

    private func post(_ segment: Segment, to host: Int32) {
        inFlight[Int(host)].append(segment)
        wakeUps.append((host, segment.due))
    }

    /// When something next arrives at `host`.
    func nextArrival(at host: Int32) -> Instant? { inFlight[Int(host)].lazy.map(\.due).min() }

    /// Delivers what has arrived at `host`.
    func deliver(at host: Int32) {
        guard let due = nextArrival(at: host), due <= now else { return }
        let segments = inFlight[Int(host)]
        inFlight[Int(host)] = []
        var waiting: [UInt32] = []
        for var segment in segments {
            let end = segment.end
            if segment.due > now || waiting.contains(end.number) || isBlocked(end) {
                if segment.due <= now { segment.due = now + SimulatedTCP.retryInterval }
                waiting.append(end.number)
                inFlight[Int(host)].append(segment)
            } else if let event = segment.event {
                if !end.isClosed { end.events.append(event) }
            } else if !end.isClosed {
                accept(end)
            }
        }
    }

    private func isBlocked(_ end: End) -> Bool {
        [end.host, end.remoteHost].contains {
            let fault = plan.fault(of: $0, at: now)
            return fault == .cut && end.host != end.remoteHost || fault == .blockFeed && end.port == .feed
        }
    }

    private func accept(_ client: End) {
        guard let listener = listeners[Int(client.remoteHost)][client.port] else {
            let refusal = Event.closed("the connection is refused", isRefusal: false)
            return post(Segment(due: now + SimulatedTCP.delay, end: client, event: refusal), to: client.host)
        }
        let server = End(
            host: client.remoteHost, remoteHost: client.host, number: client.number, port: client.port)
        (server.peer, client.peer, server.events) = (client, server, [.opened])
        open[Int(server.host)].append(server)
        listener.ends.append(server)
        send(.opened, from: server)
    }
}
