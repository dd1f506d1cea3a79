internal import FreshetCore
internal import FreshetNet

/// The control socket of one path: hears reports, and speaks from the same port (RTCP is symmetric, so that a NAT on the
/// way lets answers through, RFC 4961).
final class ControlPort {
    // Unchecked exclusivity: a port belongs to one stage on one thread.
    @exclusivity(unchecked) private var listening: ListeningSocket
    @exclusivity(unchecked) private var reader = DatagramReader(capacity: 8)
    /// What the kernel refused to send, by this port or out of turn beside it.
    @exclusivity(unchecked) var failures = SendFailures()

    init(_ listening: consuming ListeningSocket) { self.listening = listening }

    /// Passes over what was not sent to `group` on the interface that it has joined.
    func accept(only group: SocketAddress) {
        listening.socket.reportDestination()
        reader.expect(group, interfaceIndex: listening.interfaceIndex)
    }

    /// The descriptor to watch.
    var number: Int32 { listening.socket.number }

    /// Reads what has come, at most `limit` batches of it, and hands each whole datagram to `take` with who sent it and
    /// when it came; false when there is more, or may be: the pool has no packet for it.
    func read(
        limit: Int, context: inout StageContext,
        _ take: (borrowing Packet, SocketAddress, Instant, inout StageContext) -> Void
    ) -> Bool {
        for _ in 0..<limit {
            if reader.isDrained {
                let result = reader.receive(listening.socket, limit: reader.capacity, pool: context.pool)
                guard case .success(let count) = result, count > 0 else { return context.pool.freeCount > 0 }
            }
            while let packet = reader.next(pool: context.pool) {
                if reader.isOversized || reader.isForOthers { continue }
                take(packet, reader.sender, reader.arrival, &context)
            }
            if !reader.isDrained { return false }
        }
        return false
    }

    /// Sends one datagram; a refusal goes to ``failures``.
    func send(_ bytes: RawSpan, to address: SocketAddress) {
        failures.note(listening.socket.send(bytes, to: address), to: address)
    }

    /// Unicast leaves by `interface` from now on.
    func steer(by interface: NetworkInterface) throws(SystemCallError) {
        try listening.socket.setUnicastInterface(interface, receivesNothing: false)
    }

    /// Joins again where the membership has gone, and speaks by the interface that has the name now.
    func confirm() { _ = listening.confirm() }
}
