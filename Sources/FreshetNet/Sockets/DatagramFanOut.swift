import CLinux
import FreshetCore

/// One socket of a ``SendQueue`` and its destinations. It serves all of them with one system call (sendmmsg), and sends
/// equal packets for one destination as one message (UDP_SEGMENT).
///
/// Each destination has its own position in the queue, so a refusal or a full socket never repeats or skips a packet for
/// another.
final class DatagramFanOut {
    /// The most packets that a destination is sent before the next has its turn; also UDP_MAX_SEGMENTS of older kernels.
    private static let turnLimit = 64

    /// The queue's channel that it belongs to.
    let channel: Int
    /// The socket's descriptor.
    let number: Int32
    /// `nil` if the socket is somebody else's.
    private let socket: UDPSocket?
    private let isConnected: Bool
    let destinations: UnsafeMutableBufferPointer<SendDestination>
    private let addresses: UnsafeMutableBufferPointer<clinux_address>
    /// For each destination the address to send from; length 0 for the socket's own.
    private let locals: UnsafeMutableBufferPointer<clinux_address>
    /// The destination that is served first. It rotates, so that a congested socket starves none.
    @exclusivity(unchecked) private var turn = 0
    /// Since when the socket has accepted nothing though packets wait.
    @exclusivity(unchecked) var blockedSince: Instant?
    /// Set when a destination is refused or drops packets; cleared by whoever reports that.
    @exclusivity(unchecked) var hasFailure = false

    /// A fan-out through the descriptor `number`, which is that of `socket` if it is the fan-out's own.
    init(
        _ socket: consuming UDPSocket?, number: Int32, isConnected: Bool, _ destinations: [SendDestination],
        channel: Int
    ) {
        self.socket = socket
        self.number = number
        self.isConnected = isConnected
        self.channel = channel
        self.destinations = .allocate(capacity: destinations.count)
        _ = self.destinations.initialize(fromContentsOf: destinations)
        addresses = .allocate(capacity: destinations.count)
        _ = addresses.initialize(fromContentsOf: destinations.map(\.address.raw))
        locals = .allocate(capacity: destinations.count)
        _ = locals.initialize(fromContentsOf: destinations.map { $0.local?.raw ?? clinux_address() })
    }

    deinit {
        destinations.deinitialize().deallocate()
        addresses.deallocate()
        locals.deallocate()
    }

    /// Sends to each destination from the address that `local` gives for it.
    func setLocalAddresses(_ local: (SocketAddress) -> SocketAddress?) {
        for index in destinations.indices {
            destinations[index].local = local(destinations[index].address)
            locals[index] = destinations[index].local?.raw ?? clinux_address()
        }
    }

    /// Sends each destination what it waits for in `window`; false if the socket has no space for all of it.
    func send(_ window: borrowing PacketWindow, with list: inout MessageList, now: Instant) -> Bool {
        while layOut(window, in: &list) {
            if send(list) { continue }
            if blockedSince == nil { blockedSince = now }
            return false
        }
        return true
    }

    /// Fills `list` with the next messages; false if there are none.
    private func layOut(_ window: borrowing PacketWindow, in list: inout MessageList) -> Bool {
        list.removeAll()
        for _ in destinations.indices where !list.isFull {
            let index = turn
            turn = after(index)
            let address = isConnected ? nil : addresses.baseAddress.map { UnsafePointer($0 + index) }
            let local = locals.baseAddress.map { UnsafePointer($0 + index) }
            var next = destinations[index].next
            let end = min(window.end, next &+ DatagramFanOut.turnLimit)
            while next < end, !list.isFull {
                let limit = destinations[index].isSegmenting ? end &- next : 1
                let run = window.run(from: next, limit: limit, stripsHeader: destinations[index].stripsHeader)
                list.append(run, to: address, from: local, destination: index)
                next &+= run.count
            }
        }
        return list.count > 0
    }

    private func after(_ index: Int) -> Int { index &+ 1 == destinations.count ? 0 : index &+ 1 }

    /// Sends `list`, or its front if the rest must be laid out again; false if the socket has no space.
    private func send(_ list: borrowing MessageList) -> Bool {
        var cursor = 0
        var hasRetried = false
        while cursor < list.count {
            let result = Int(list.send(from: cursor, by: number))
            if result > 0 {
                for index in cursor..<cursor &+ result {
                    destinations[list[index].destination].sentCount &+= list[index].packetCount
                    destinations[list[index].destination].next &+= list[index].packetCount
                }
                cursor &+= result
                hasRetried = false
                blockedSince = nil
                continue
            }
            let destination = list[cursor].destination
            switch handle(Errno(Int32(-result)), list[cursor], hasRetried: hasRetried) {
            case .retry: hasRetried = true
            case .skip: (cursor, hasRetried) = (cursor &+ 1, false)
            case .layOutAgain: return true
            case .wait:
                let hadTurn = cursor > 0 && list[cursor &- 1].destination == destination
                turn = hadTurn ? after(destination) : destination
                return false
            }
        }
        return true
    }

    private enum Reaction { case retry, skip, layOutAgain, wait }

    @inline(never)
    private func handle(_ errno: Errno, _ message: MessageList.Message, hasRetried: Bool) -> Reaction {
        switch errno {
        case .wouldBlock, .noBuffers:
            return .wait
        case .inputOutput, .invalidArgument, .noProtocolOption, .messageTooLong, .notSupported:
            if message.packetCount == 1 { break }
            destinations[message.destination].isSegmenting = false
            return .layOutAgain
        case .connectionRefused where !hasRetried:
            // The error is that of an earlier datagram; this one was not tried.
            noteRefusal(errno, message.destination, count: 1)
            return .retry
        default: break
        }
        noteRefusal(errno, message.destination, count: message.packetCount)
        destinations[message.destination].next &+= message.packetCount
        return .skip
    }

    private func noteRefusal(_ errno: Errno, _ index: Int, count: Int) {
        destinations[index].refusedCount &+= count
        if errno != .connectionRefused {
            destinations[index].blocked = (destinations[index].blocked.count &+ count, errno)
        }
        if destinations[index].firstError != nil { return }
        destinations[index].firstError = errno
        hasFailure = true
    }

    /// Sends one datagram out of turn; returns why the kernel refused it.
    func send(_ bytes: RawSpan, to address: SocketAddress) -> Errno? {
        let failure = UDPSocket.send(bytes, to: address, by: number)
        // On a connected socket the error may be that of an earlier datagram; this one was not tried then.
        return failure != nil && isConnected ? UDPSocket.send(bytes, to: address, by: number) : failure
    }

    /// True if the destinations are on more than one host.
    var hasSeveralHosts: Bool {
        destinations.contains { !$0.address.isSameHost(as: destinations[0].address) }
    }

    /// Spreads the destinations over at most `limit` sockets from `open`, one host on each as far as they go. The sockets
    /// have this one's port, which must be shared, and divide its buffer. Returns `nil` if they cannot be opened.
    func split(into limit: Int, open: () throws(SystemCallError) -> UDPSocket) -> [DatagramFanOut]? {
        var parts: [[SendDestination]] = []
        var hosts: [SocketAddress: Int] = [:]
        for destination in destinations {
            let host = destination.address.with(port: 0)
            let part = hosts[host] ?? hosts.count % limit
            hosts[host] = part
            if part == parts.count { parts.append([]) }
            parts[part].append(destination)
        }
        guard let local = localAddress else { return nil }
        let buffer = Int(clinux_send_buffer_size(number))
        var fanOuts: [DatagramFanOut] = []
        do {
            for part in parts {
                let socket = try open()
                _ = socket.setSendBuffer(max(buffer / parts.count, min(buffer, 1 << 17)))
                try socket.bind(local, isShared: true)
                let number = socket.number
                fanOuts.append(
                    DatagramFanOut(socket, number: number, isConnected: false, part, channel: channel))
            }
        } catch { return nil }
        return fanOuts
    }

    /// The address that the socket sends from.
    var localAddress: SocketAddress? {
        var local = clinux_address()
        return clinux_local_address(number, &local) == 0 ? SocketAddress(raw: local) : nil
    }

    /// Lets further sockets bind to this one's port, or stops that.
    func sharePort(_ isShared: Bool) { _ = clinux_share_port(number, isShared ? 1 : 0) }
}
