import FreshetNet
public import FreshetCore

/// A clock that moves only when a test advances it, for code that uses real sockets.
///
/// Inside ``drive(_:)`` the code under test reads this clock in place of the host's clocks. A datagram's kernel
/// timestamp becomes the virtual time at which it was sent. So the load of the host changes no result.
///
/// A clock belongs to one test, and is used on one thread.
public final class VirtualClock: @unchecked Sendable {
    @TaskLocal static var current: VirtualClock?

    /// The virtual time.
    public private(set) var now = Instant.zero + .seconds(1000)
    /// Each earlier virtual time, and the host's wall-clock time at which it ended.
    private var history: [(time: Instant, end: Int64)] = []

    /// A clock that stands at an arbitrary, fixed time.
    public init() { _ = KernelTimestamps.keeper }

    /// Moves the clock on.
    public func advance(by duration: Nanoseconds) {
        history.append((now, hostWallTime()))
        now = now + duration
    }

    /// Runs `body` on this clock.
    public func drive<Result>(_ body: () throws -> Result) rethrows -> Result {
        try VirtualClock.$current.withValue(self, operation: body)
    }

    /// The virtual time when the host's wall clock showed `wallTime`.
    func time(atHostTime wallTime: Int64) -> Instant {
        var index = history.count
        while index > 0, history[index - 1].end >= wallTime { index -= 1 }
        return index == history.count ? now : history[index].time
    }
}

/// The kernel stamps arrivals while any socket asks for it, but begins a moment after the first request.
private final class KernelTimestamps: @unchecked Sendable {
    /// Keeps the timestamps on for the life of the process. It is not used after its initialisation.
    static let keeper: KernelTimestamps = {
        do { return try KernelTimestamps() } catch {
            fatalError("the loopback interface does not work: \(error)")
        }
    }()

    private let socket: UDPSocket
    private let pool = PacketPool(slotCount: 4)

    /// Returns when a datagram was stamped before it was read.
    private init() throws {
        socket = try UDPSocket(.ipv4)
        try socket.bind(.loopback(.ipv4, port: 0), isShared: false)
        socket.reportTimestamps()
        var reader = DatagramReader(capacity: 1)
        let probe: [UInt8] = [0]
        for _ in 0..<1000 {
            _ = socket.send(probe.span.bytes, to: socket.localAddress)
            let readTime = MonotonicClock.sleep(until: MonotonicClock.now + .milliseconds(2))
            _ = reader.receive(socket, limit: 1, pool: pool)
            if reader.next(pool: pool) != nil, reader.arrival < readTime - .milliseconds(1) { return }
        }
    }
}
