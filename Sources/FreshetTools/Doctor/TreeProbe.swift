internal import FreshetCore
internal import FreshetEngine
internal import FreshetNet
internal import FreshetWire

/// Asks a coordinator for its stream's status, and then sends its reflectors and the source the stateless requests that a
/// viewer would. It takes no slot in the tree.
struct TreeProbe {
    /// The longest datagram on a tree's links: an FEC packet for seven TS packets.
    static let fullByteCount = 1360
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

    /// Repeats the requests until all are answered.
    private func ask(
        _ seen: inout TreeObservations, family: SocketAddress.Family, until deadline: Instant
    ) throws(SystemCallError) {
        let socket = try UDPSocket(family)
        let (nonce, fullNonce) = (SystemRandom.next(), SystemRandom.next())
        let inbox = Inbox()
        func isComplete(_ seen: TreeObservations) -> Bool {
            seen.reflectors.allSatisfy { $0.hasAnswered && seen.passesFullPackets }
                && (seen.source.isEmpty || seen.source.contains(where: \.hasAnswered))
        }
        while !isComplete(seen), !doctor.isInterrupted, MonotonicClock.now < deadline {
            for (index, port) in seen.source.enumerated() {
                seen.source[index].sendFailure = send(.hello(nonce: nonce), to: port.address, by: socket)
            }
            for (index, port) in seen.reflectors.enumerated() {
                seen.reflectors[index].sendFailure = send(.locate(nonce: nonce), to: port.address, by: socket)
                _ = send(.locate(nonce: fullNonce), to: port.address, by: socket, isPadded: true)
            }
            try doctor.watch(
                [socket.number], until: min(deadline, MonotonicClock.now + TreeProbe.requestInterval)
            ) {
                !inbox.receive(socket)
            }
            while let (message, sender) = inbox.next() {
                if case .cookie(nonce, _) = message,
                    let index = seen.source.firstIndex(where: { $0.address == sender })
                {
                    seen.source[index].hasAnswered = true
                }
                guard case .located(let sighting) = message, [nonce, fullNonce].contains(sighting.nonce),
                    let index = seen.reflectors.firstIndex(where: { $0.address == sender })
                else { continue }
                seen.reflectors[index].hasAnswered = true
                seen.reflectors[index].sighting = SocketAddress(sighting.address)
                if sighting.nonce == fullNonce { seen.passesFullPackets = true }
            }
        }
    }

    /// Sends `message`; padded, an RTCP APP packet behind it fills the datagram.
    private func send(
        _ message: LinkMessage, to address: SocketAddress, by socket: borrowing UDPSocket,
        isPadded: Bool = false
    ) -> Errno? {
        var datagram = [UInt8](repeating: 0, count: TreeProbe.fullByteCount)
        let count = datagram.withUnsafeMutableBytes {
            var bytes = MutableRawSpan(_unsafeBytes: $0)
            return message.write(into: &bytes, ssrc: 0)
        }
        let words = (datagram.count - count) / 4 - 1
        datagram.replaceSubrange(
            count..<count + 4, with: [0x80, 204, UInt8(words >> 8), UInt8(words & 0xFF)])
        if !isPadded { datagram.removeLast(datagram.count - count) }
        return socket.send(datagram.span.bytes, to: address)
    }

    /// The link messages that have come to a socket.
    private final class Inbox {
        private var messages: [(LinkMessage, SocketAddress)] = []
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

        func next() -> (LinkMessage, SocketAddress)? { messages.popLast() }
    }
}
