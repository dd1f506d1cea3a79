internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet

/// Gives an SRT port on all addresses a socket for each address of the host, as those come and go.
///
/// libsrt's wildcard socket answers from the address that the routes prefer, and a caller of another address ignores that
/// answer. The wildcard socket still serves the loopback and link-local addresses.
final class SRTAddresses {
    /// Each address costs two threads of libsrt.
    private static let addressLimit = 64
    /// An address that returns within this time keeps its connections.
    private static let absenceLimit = Nanoseconds.seconds(60)
    private static let reviewInterval = Nanoseconds.milliseconds(500)

    private let listener: SRTListener
    private let port: UInt16
    private let log: PublishLog
    private let monitor = InterfaceMonitor()
    private var sockets: [SocketAddress: SRTSocket] = [:]
    private var absentSince: [SocketAddress: Instant] = [:]
    private var lastProblem: String?
    private var reviewDeadline = Instant.zero

    /// Adds the present addresses to `listener`, which listens on `port`.
    init(_ listener: SRTListener, port: UInt16, log: PublishLog, now: Instant) {
        self.listener = listener
        self.port = port
        self.log = log
        update(at: now)
    }

    /// Follows the changes of the host's addresses.
    func review(at now: Instant) {
        guard now >= reviewDeadline else { return }
        reviewDeadline = now + SRTAddresses.reviewInterval
        if monitor.drain() || absentSince.values.contains(where: { now - $0 > SRTAddresses.absenceLimit }) {
            update(at: now)
        }
    }

    private func update(at now: Instant) {
        guard let interfaces = try? NetworkInterface.list() else { return }
        // An IPv6 address is not local until duplicate address detection has ended.
        let present = interfaces.flatMap(\.addresses).map { $0.with(port: port) }.filter {
            !$0.needsScope && $0 != .loopback($0.family, port: port) && (try? Route(to: $0))?.isLocal == true
        }
        for (address, socket) in sockets {
            absentSince[address] = present.contains(address) ? nil : absentSince[address] ?? now
            guard let since = absentSince[address], now - since > SRTAddresses.absenceLimit else { continue }
            listener.stopListening(socket)
            sockets[address] = nil
            absentSince[address] = nil
        }
        var problem: String?
        for address in present where sockets[address] == nil {
            do { try add(address) } catch { problem = problem ?? error.message }
        }
        if let problem, problem != lastProblem { log.add(.warning, problem) }
        lastProblem = problem
    }

    private func add(_ address: SocketAddress) throws(StageError) {
        guard sockets.count < SRTAddresses.addressLimit else {
            throw .failure(
                "SRT may not answer at \(address): this host has more than \(SRTAddresses.addressLimit) addresses"
            )
        }
        let (high, low) = address.mapped
        sockets[address] = try listener.listen(at: (high, low, port), name: address.description)
    }
}
