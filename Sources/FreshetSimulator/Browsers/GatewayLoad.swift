import FreshetCore

/// How much of the stream the gateway and the peers have delivered, as playing time.
struct GatewayLoad {
    /// Who delivers to a page.
    enum Source { case nobody, gateway, peer }

    private(set) var gatewayTime = Nanoseconds.zero
    private(set) var peerTime = Nanoseconds.zero
    /// What the gateway has sent in each second.
    private(set) var seconds: [Nanoseconds] = []
    private var counts = (gateway: Int64(0), peer: Int64(0))
    private var counted = Instant.zero

    /// Counts up to `now`. The stream begins at zero.
    mutating func advance(to now: Instant) {
        while counted < now {
            let end = min(
                now, Instant(nanoseconds: (counted.nanoseconds / 1_000_000_000 + 1) * 1_000_000_000))
            addBurst((end - counted) * counts.gateway)
            peerTime = peerTime + (end - counted) * counts.peer
            counted = end
        }
    }

    /// A page has changed its source.
    mutating func move(from old: Source, to new: Source) {
        counts.gateway += (new == .gateway ? 1 : 0) - (old == .gateway ? 1 : 0)
        counts.peer += (new == .peer ? 1 : 0) - (old == .peer ? 1 : 0)
    }

    /// The gateway sends `duration` of the stream at once.
    mutating func addBurst(_ duration: Nanoseconds) {
        let second = Int(counted.nanoseconds / 1_000_000_000)
        while seconds.count <= second { seconds.append(.zero) }
        seconds[second] = seconds[second] + duration
        gatewayTime = gatewayTime + duration
    }

    /// The gateway sends `duration` again, which was counted for a parent that had stopped.
    mutating func fillIn(_ duration: Nanoseconds) {
        addBurst(duration)
        peerTime = peerTime - duration
    }
}
