internal import FreshetCore
internal import FreshetEngine
internal import FreshetNet
internal import FreshetWire

/// Asks a coordinator for its stream's status, and then sends its reflectors and the source the stateless requests that a
/// viewer would. It takes no slot in the tree.
struct TreeProbe {
    private static let connectTimeout = Nanoseconds.seconds(6)
    private static let requestInterval = Nanoseconds.milliseconds(200)
    private static let pageByteCountLimit = 256 << 20

    let url: ControlURL
    let doctor: Doctor

    /// Waits at most `duration` for the UDP answers.
    func run(for duration: Nanoseconds) throws(SystemCallError) -> TreeObservations {
        var seen = TreeObservations(url: url)
        guard let first = url.resolve() else { return seen }
        seen.control = .noRoute
        guard !url.otherEndpoints.isEmpty || Route.source(towards: first) != nil else { return seen }
        let (page, reached) = try inspect(&seen.control)
        let coordinator = reached ?? first
        // Of several coordinators, the one in charge of the stream is examined.
        if coordinator != first { (seen.url.host, seen.url.port) = (coordinator.host, coordinator.port) }
        if let route = try? Route(to: coordinator),
            let interface = NetworkInterface.numbered(route.interfaceIndex)
        {
            (seen.interface, seen.mtu) = (interface.name, route.mtu ?? interface.mtu ?? seen.mtu)
        }
        guard let page else { return seen }
        read(page, of: coordinator, into: &seen)
        try ask(&seen, family: coordinator.family, until: MonotonicClock.now + duration)
        return seen
    }

    /// The stream's status, if the coordinator gives it, and the address that was connected to.
    private func inspect(_ control: inout TreeObservations.Control) throws(SystemCallError) -> (
        JSONValue?, SocketAddress?
    ) {
        let client: ControlClient
        do {
            let thread = try ControlThread(messageLimit: TreeProbe.pageByteCountLimit)
            client = try ControlClient(
                url, seed: SystemRandom.next(), filter: CoordinatorFilter(pollInterval: .seconds(1)),
                thread: thread)
        } catch { throw SystemCallError(message: error.message) }
        var page: JSONValue?
        control = .unreachable(nil)
        try doctor.watch([client.descriptor], until: MonotonicClock.now + TreeProbe.connectTimeout) {
            switch client.next() {
            case nil: return true
            case .connected:
                var request = InspectMessage(stream: url.name, token: url.token)
                request.features = .redirect
                // If the connection has gone again, the next event says why.
                _ = client.send(ControlMessage.inspect(request).text)
                return true
            case .disconnected(let reason): control = .unreachable(reason)
            case .refused(let reason): control = .refused(reason)
            case .message(let text):
                page = try? JSONParser.parse(
                    text.span.bytes, byteCountLimit: TreeProbe.pageByteCountLimit, valueCountLimit: .max)
                control = page == nil ? .unreachable("its answer is not JSON") : .open
            }
            return false
        }
        if case .string(let reason)? = page?["error"] { control = .noStream(reason) }
        if case .string(let reason)? = page?["reason"] { control = .refused(reason) }
        return (control == .open ? page : nil, client.address)
    }

    private func read(_ page: JSONValue, of coordinator: SocketAddress, into seen: inout TreeObservations) {
        guard let fields = try? JSONFields(page, of: "the status") else { return }
        seen.viewerCount = (try? fields.integer("viewers", in: 0...Int(Int32.max), default: 0)) ?? 0
        seen.hasEnded = page["ended"] == .boolean(true)
        // An older coordinator does not name its reflectors; they are on the next two ports if those were free.
        let ports =
            fields.has("mirrors")
            ? (try? fields.integers("mirrors", of: UInt16.self, countLimit: 4)) ?? []
            : [coordinator.port &+ 1, coordinator.port &+ 2]
        seen.reflectors = ports.map { .init(address: coordinator.with(port: $0)) }
        guard case .array(let members)? = page["tree"],
            let source = members.first(where: { $0["role"] == .string("source") }),
            case .string(let text)? = source["address"],
            let main = PeerAddress(text).map({ SocketAddress($0) })
        else { return }
        seen.isSourceDamaged = source["damaged"] == .boolean(true)
        let size = try? JSONFields(source, of: "the source").integer(
            "packetBytes", in: 0...65_535, default: 0)
        seen.packetByteCount = size == 0 ? nil : size
        seen.hasFEC = page["parity"] == .boolean(true)
        seen.isSourceMapped = source["reach"] != .string("open")
        var addresses = [main]
        if source["atCoordinator"] == .boolean(true) {
            addresses = [coordinator.with(port: main.port)] + (main.isLoopback ? [] : [main])
        } else if let others = try? JSONFields(source, of: "the source").strings(
            "otherAddresses", countLimit: 8)
        {
            addresses += others.compactMap { PeerAddress($0) }.map { SocketAddress($0) }.filter {
                (try? Route(to: $0)).map { $0.gateway == nil && !$0.isLocal } ?? false
            }
        }
        for address in addresses where !seen.source.contains(where: { $0.address == address }) {
            seen.source.append(.init(address: address))
        }
    }

    /// The lengths of the padded requests: those of the stream, and that of the stream with fewer TS packets.
    private func probeSizes(_ seen: TreeObservations) -> [Int] {
        let media = min(seen.mediaByteCount, MTUProbe.byteCountLimit)
        let smaller = stride(from: media - TSPacket.byteCount, through: 200, by: -TSPacket.byteCount)
        let sizes = [min(seen.fullByteCount, MTUProbe.byteCountLimit), media] + smaller.map { $0 + 32 }
        return Set(sizes.map { ($0 + 3) / 4 * 4 }).sorted()
    }

    /// Repeats the requests until all are answered.
    private func ask(
        _ seen: inout TreeObservations, family: SocketAddress.Family, until deadline: Instant
    ) throws(SystemCallError) {
        let socket = try UDPSocket(family)
        // The nonce of a padded request is this plus its length.
        let nonce = SystemRandom.next() >> 1
        let inbox = Inbox()
        func isComplete(_ seen: TreeObservations) -> Bool {
            seen.reflectors.allSatisfy { $0.hasAnswered && seen.passingByteCount >= seen.fullByteCount }
                && (seen.source.isEmpty || seen.source.contains(where: \.hasAnswered))
        }
        while !isComplete(seen), !doctor.isInterrupted, MonotonicClock.now < deadline {
            for (index, port) in seen.source.enumerated() {
                seen.source[index].sendFailure = send(.hello(nonce: nonce), to: port.address, by: socket)
            }
            for (index, port) in seen.reflectors.enumerated() {
                seen.reflectors[index].sendFailure = send(.locate(nonce: nonce), to: port.address, by: socket)
                for size in probeSizes(seen) where size > seen.passingByteCount {
                    _ = send(
                        .locate(nonce: nonce + UInt64(size)), to: port.address, by: socket, paddedTo: size)
                }
            }
            try doctor.watch(
                [socket.number], until: min(deadline, MonotonicClock.now + TreeProbe.requestInterval)
            ) {
                !inbox.receive(socket)
            }
            while let answer = inbox.next() { note(answer, nonce: nonce, in: &seen) }
        }
    }

    private func note(_ answer: Inbox.Answer, nonce: UInt64, in seen: inout TreeObservations) {
        if case .cookie(nonce, _) = answer.message,
            let index = seen.source.firstIndex(where: { $0.address == answer.sender })
        {
            seen.source[index].hasAnswered = true
        }
        guard case .located(let sighting) = answer.message,
            sighting.nonce &- nonce <= UInt64(MTUProbe.byteCountLimit),
            let index = seen.reflectors.firstIndex(where: { $0.address == answer.sender })
        else { return }
        seen.reflectors[index].hasAnswered = true
        seen.reflectors[index].sighting = SocketAddress(sighting.address)
        seen.passingByteCount = max(seen.passingByteCount, Int(sighting.nonce - nonce))
    }

    /// Sends `message`, in a datagram of at least `size` bytes.
    private func send(
        _ message: LinkMessage, to address: SocketAddress, by socket: borrowing UDPSocket,
        paddedTo size: Int = 0
    ) -> Errno? {
        var datagram = [UInt8](repeating: 0, count: MTUProbe.byteCountLimit)
        let count = datagram.withUnsafeMutableBytes {
            var bytes = MutableRawSpan(_unsafeBytes: $0)
            let count = message.write(into: &bytes, ssrc: 0)
            return MTUProbe.pad(&bytes, from: count, to: size)
        }
        datagram.removeLast(datagram.count - count)
        return socket.send(datagram.span.bytes, to: address)
    }

    /// The link messages that have come to a socket.
    private final class Inbox {
        typealias Answer = (message: LinkMessage, sender: SocketAddress)

        private var messages: [Answer] = []
        private var reader = DatagramReader(capacity: 16)
        /// Declared last, so that it goes last: the reader holds its packets.
        private let pool = PacketPool(slotCount: 64)

        /// Reads one batch; true when so many wait that they must be taken.
        func receive(_ socket: borrowing UDPSocket) -> Bool {
            if reader.isDrained { _ = reader.receive(socket, limit: 16, pool: pool) }
            while let packet = reader.next(pool: pool) { parse(packet.bytes, from: reader.sender) }
            return messages.count > 1024
        }

        private func parse(_ bytes: RawSpan, from sender: SocketAddress) {
            guard var packets = CompoundPacket(parsing: bytes, allowsReducedSize: true),
                let first = packets.next(),
                let message = LinkMessage(first)
            else { return }
            messages.append((message, sender))
        }

        func next() -> Answer? { messages.popLast() }
    }
}
