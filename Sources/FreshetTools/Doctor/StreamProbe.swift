internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetStages
internal import FreshetTrust
internal import FreshetWire

/// Listens as a receiver would. If nothing comes, it joins the group on every interface and for every source. Where it may,
/// it also captures packets before the kernel's filters. It sends only membership reports and a few NACKs.
final class StreamProbe {
    /// One socket.
    private final class Listener {
        let listening: ListeningSocket
        var reader = DatagramReader(capacity: 32)
        /// The interface that it searches; `nil` for the socket that is like a receiver's.
        let interface: String?

        init(_ listening: consuming ListeningSocket, at address: SocketAddress, interface: String?) {
            self.listening = listening
            self.interface = interface
            // An IPv6 socket also gets its group from interfaces on which others have joined it.
            self.listening.socket.reportDestination()
            if address.isMulticast { reader.expect(address, interfaceIndex: self.listening.interfaceIndex) }
        }
    }

    /// The most senders and flows told apart, and interfaces searched.
    private static let tableLimit = 64
    /// How long it measures the drops of other traffic, and how long it waits for the outcome of a ``RepairCheck``.
    private static let extraDuration = Nanoseconds.seconds(2)

    private let url: StreamURL
    private let doctor: Doctor
    private var seen: StreamObservations
    private var names: [UInt32: String] = [:]
    private var listeners: [Listener] = []
    /// Checks the first sender's stream, until a datagram is not made of TS packets.
    private var monitor: HealthMonitor? = HealthMonitor()
    private let capture: PacketCapture?
    private var repair: RepairProbe?
    /// Declared last, so that it goes last: the readers hold its packets.
    private let pool = PacketPool(slotCount: 64 * (2 * StreamProbe.tableLimit + 2))

    init(_ url: StreamURL, doctor: Doctor) {
        self.url = url
        self.doctor = doctor
        seen = StreamObservations(url: url)
        capture = try? PacketCapture(to: url.address)
    }

    /// Observes for `duration`, and as long again if it has to search.
    func run(for duration: Nanoseconds) throws(SystemCallError) -> StreamObservations {
        let interfaces = try NetworkInterface.list()
        for interface in interfaces { note(interface) }
        seen.hasCapture = capture != nil
        let start = MonotonicClock.now
        if openReceiver() { seen.drops = try listen(for: duration) }
        if seen.senders.isEmpty, url.address.isMulticast {
            if !seen.hasCapture, seen.drops.hasDrops { try measureBackground() }
            for interface in interfaces.filter(\.isUp).prefix(StreamProbe.tableLimit) {
                search(interface.name)
            }
            seen.drops = try listen(for: duration)
        }
        if repair?.check.isPending == true {
            _ = try listen(for: StreamProbe.extraDuration) { repair?.check.isPending == true }
        }
        let end = MonotonicClock.now
        seen.duration = end - start
        if !seen.senders.isEmpty { seen.health = monitor.peek { $0.health } }
        seen.finalSilence = end - (seen.senders.map(\.last).max() ?? end)
        seen.repair = repair?.check
        for host in seen.flows.map(\.source) + [url.source].compactMap({ $0 }) {
            guard let route = try? Route(to: host) else { continue }
            seen.routes[host] = .init(interface: names[route.interfaceIndex] ?? "", gateway: route.gateway)
        }
        return seen
    }

    private func note(_ interface: NetworkInterface) {
        names[interface.index] = interface.name
        let filter = url.address.family == .ipv4 ? KernelCounters.reversePathFilter(on: interface.name) : 0
        seen.interfaces.append(
            .init(
                name: interface.name, isUp: interface.isUp, mtu: interface.mtu ?? 1500,
                reversePathFilter: filter))
    }

    /// Opens the socket that a receiver would; false if that fails.
    private func openReceiver() -> Bool {
        do {
            if url.address.isMulticast {
                let named = try url.interface.map { (name) throws(SystemCallError) in
                    try NetworkInterface.named(name)
                }
                seen.chosen =
                    named?.name ?? (try? Route(to: url.address)).flatMap { names[$0.interfaceIndex] }
                if seen.chosen == nil { return false }
            }
            let listening = try ListeningSocket(
                url.address, interface: seen.chosen ?? url.interface, source: url.source,
                bufferByteCount: max(seen.bufferByteCount, url.bufferByteCount ?? 0))
            seen.bufferByteCount = listening.bufferByteCount
            seen.isHeldElsewhere = listening.membership?.isHeldElsewhere ?? false
            listeners.append(Listener(listening, at: url.address, interface: nil))
            openRepair()
            return true
        } catch {
            seen.listenFailure = error
            return false
        }
    }

    private func openRepair() {
        guard url.scheme != .udp, url.hasControl != false, let address = url.controlAddress else { return }
        do { repair = try RepairProbe(url, at: address, interface: seen.chosen ?? url.interface) } catch {
            seen.controlFailure = error
        }
    }

    /// Joins on `interface` for any source, and for the URL's: routers forward an SSM group only to the latter. An
    /// interface that cannot join carries no group either.
    private func search(_ interface: String) {
        for source in url.source == nil ? [nil] : [nil, url.source] {
            guard
                let listening = try? ListeningSocket(
                    url.address, interface: interface, source: source, bufferByteCount: 1 << 18)
            else { continue }
            listeners.append(Listener(listening, at: url.address, interface: interface))
        }
    }

    /// Leaves the group for a while. The kernel counts a group's packets only while this host is a member, so what it
    /// drops meanwhile is other traffic.
    private func measureBackground() throws(SystemCallError) {
        listeners = []
        repair = nil
        seen.backgroundDrops = try listen(for: StreamProbe.extraDuration)
        _ = openReceiver()
    }

    /// Reads all sockets for `duration`, or until `goesOn` is false. Returns what the kernel has dropped meanwhile.
    private func listen(for duration: Nanoseconds, while goesOn: () -> Bool = { true })
        throws(SystemCallError) -> DropCounts
    {
        var descriptors = listeners.map { $0.listening.socket.number }
        if let number = capture.peek({ $0.number }) { descriptors.append(number) }
        if let repair { descriptors.append(repair.number) }
        return try DropCounts.measure(url.address.family) { () throws(SystemCallError) in
            try doctor.watch(
                descriptors, until: MonotonicClock.now + duration, wakingAt: { repair?.check.deadline }
            ) {
                for listener in listeners { read(listener) }
                _ = capture.peek { $0.read(limit: 256) { note($0, on: names[$1] ?? "interface \($1)") } }
                repair?.advance(at: MonotonicClock.now)
                return goesOn()
            }
        }
    }

    private func read(_ listener: Listener) {
        if listener.reader.isDrained {
            _ = listener.reader.receive(listener.listening.socket, limit: 32, pool: pool)
        }
        while let packet = listener.reader.next(pool: pool) {
            if listener.reader.isForOthers { continue }
            let sender = listener.reader.sender
            if let interface = listener.interface {
                update(interface, sender, port: url.address.port) {
                    $0.isDelivered = true
                    $0.packetCount += 1
                }
            } else {
                seen.overflowCount += listener.reader.takeOverflowCount()
                count(packet.bytes, from: sender, at: listener.reader.arrival)
            }
        }
    }

    private func count(_ bytes: RawSpan, from sender: SocketAddress, at arrival: Instant) {
        // RTCP may share the port (RFC 5761 §4).
        if bytes.byteCount > 1, bytes.uint8(at: 0) >> 6 == 2, (192...223).contains(bytes.uint8(at: 1)) {
            return
        }
        // Raw TS that is cut anywhere can look like RTP, but hardly with MPEG-TS behind the header.
        var header = RTPHeader(parsing: bytes)
        if url.scheme == .udp, let start = header?.headerByteCount,
            start >= bytes.byteCount || bytes.uint8(at: start) != TSPacket.syncByte
        {
            header = nil
        }
        let ssrc = header?.ssrc
        if let header {
            repair?.check.noteMedia(ssrc: header.ssrc, sequence: header.sequenceNumber, from: sender)
        }
        if seen.senders.count < StreamProbe.tableLimit,
            !seen.senders.contains(where: { $0.address == sender && $0.ssrc == ssrc })
        {
            var tally = SenderTally(sender, ssrc: ssrc)
            if let text = url.signer, let key = try? SignerKey(text) {
                tally.isAuthentic = key.verify(bytes) != nil
            }
            seen.senders.append(tally)
        }
        guard let index = seen.senders.firstIndex(where: { $0.address == sender && $0.ssrc == ssrc }) else {
            return
        }
        seen.senders[index].note(
            byteCount: bytes.byteCount, sequence: header?.sequenceNumber ?? 0,
            timestamp: header?.timestamp ?? 0, at: arrival)
        if index == 0 { check(bytes, header: header, at: arrival) }
    }

    private func check(_ bytes: RawSpan, header: RTPHeader?, at arrival: Instant) {
        let flags = SignatureExtension(parsing: bytes)?.flags ?? []
        if flags.contains(.isEnd) { return }
        let start = header?.headerByteCount ?? 0
        let count = header?.payloadByteCount ?? bytes.byteCount
        if flags.contains(.isEncrypted) || count % TSPacket.byteCount != 0 { monitor = nil }
        monitor?.take(bytes.extracting(start..<start + count), arrival: arrival)
    }

    private func note(_ packet: CapturedPacket, on interface: String) {
        if packet.kind == .query { return seen.queriers[interface] = packet.source }
        if packet.destination.port == url.controlAddress?.port, interface == seen.chosen ?? interface {
            repair?.check.noteCaptured(packet.payload.span.bytes, from: packet.source)
        }
        // Other ports of this host's own address are other programs'.
        guard url.address.isMulticast || packet.destination.port == url.address.port else { return }
        update(interface, packet.source, port: packet.destination.port) {
            $0.packetCount += 1
            $0.ttl = packet.ttl
            if packet.kind == .firstFragment { $0.fragmentByteCount = packet.byteCount }
        }
    }

    private func update(
        _ interface: String, _ sender: SocketAddress, port: UInt16,
        _ change: (inout StreamObservations.Flow) -> Void
    ) {
        let host = sender.with(port: 0).with(scope: 0)
        let index = seen.flows.firstIndex {
            $0.interface == interface && $0.source == host && $0.port == port
        }
        if index == nil {
            if seen.flows.count == StreamProbe.tableLimit { return }
            seen.flows.append(.init(interface: interface, source: host, port: port))
        }
        change(&seen.flows[index ?? seen.flows.count - 1])
    }
}
