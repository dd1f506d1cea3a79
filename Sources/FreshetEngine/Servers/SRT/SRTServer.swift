package import FreshetCore
package import FreshetGateway
package import FreshetMedia
internal import FreshetNet
internal import Glibc
internal import Synchronization

/// The service's SRT port, for the publishers and readers of all channels. It stops when it is released.
///
/// One thread serves all connections, in turns. Without publishers it sleeps until a stream grows or a caller comes.
package final class SRTServer {
    /// The least time between turns. A turn costs about as much whatever it moves, and SRT's latency is much longer.
    private static let turnInterval = Nanoseconds.milliseconds(20)
    /// How long readers may take to get the end of their streams.
    private static let stopTimeout = Nanoseconds.seconds(2)

    /// Wakes the server's thread.
    private final class Signal: Sendable {
        let isStopping = Atomic(false)
        private let isRaised = Atomic(false)
        private let condition = Condition()

        func raise() {
            if !isRaised.exchange(true, ordering: .acquiringAndReleasing) {
                condition.withLock(condition.broadcast)
            }
        }

        /// Returns when it was raised since the last wait, or after a second.
        func wait() {
            condition.withLock {
                _ = condition.wait(timeout: .seconds(1)) {
                    isRaised.exchange(false, ordering: .acquiringAndReleasing)
                }
            }
        }
    }

    private let signal: Signal
    private let gateway: ServerHandle
    private let thread: LoopThread

    /// Serves at the `port` that was opened for `address`. `gateway` reports that the stream of one of the `channels` has
    /// grown, to one server at a time.
    package init(
        _ port: SRTPort, at address: PublishAddress, channels: any SRTChannels, points: PublishDirectory,
        gateway: ServerHandle
    ) throws(StageError) {
        let signal = Signal()
        let handshakes = SRTHandshakes(channels: channels, points: points, wake: signal.raise)
        let listener = try SRTListener(port, access: handshakes)
        let thread = LoopThread(name: "freshet-srt") {
            listener.withOwnLog {
                let addresses =
                    address.host == nil
                    ? SRTAddresses(listener, port: address.port, log: points.log, now: MonotonicClock.now)
                    : nil
                SRTServer.run(
                    SRTConnections(listener, handshakes, channels: channels, points: points), addresses,
                    signal)
            }
        }
        guard let thread else { throw .failure("cannot start a thread") }
        (self.signal, self.gateway, self.thread) = (signal, gateway, thread)
        gateway.alsoWake(signal.raise)
    }

    deinit {
        gateway.alsoWake(nil)
        signal.isStopping.store(true, ordering: .releasing)
        signal.raise()
        thread.join()
    }

    /// Opens `address` for a server. The address may overlap with that of the `replaced` port.
    package static func listen(at address: PublishAddress, replacing replaced: SRTPort?) throws(StageError)
        -> SRTPort
    {
        func listen(at host: SocketAddress) throws(StageError) -> SRTPort {
            let (high, low) = host.mapped
            return try SRTPort(
                at: (high, low, address.port), scope: host.scope, name: address.description,
                replacing: replaced)
        }
        if let host = address.host { return try listen(at: host) }
        // A kernel may lack IPv6.
        let probe = socket(AF_INET6, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        if probe >= 0 { close(probe) }
        return try listen(at: .any(probe >= 0 ? .ipv6 : .ipv4, port: address.port))
    }

    private static func run(_ connections: SRTConnections, _ addresses: SRTAddresses?, _ signal: Signal) {
        func turn() -> Bool {
            defer { usleep(useconds_t(turnInterval.count / 1000)) }
            addresses?.review(at: MonotonicClock.now)
            return connections.turn(at: MonotonicClock.now)
        }
        while !signal.isStopping.load(ordering: .acquiring) {
            if !turn() { signal.wait() }
        }
        let deadline = MonotonicClock.now + stopTimeout
        while connections.isSending, MonotonicClock.now < deadline { _ = turn() }
    }
}
