import CLinux
public import FreshetCore

/// Sends packets to a fixed list of destinations through one socket, all destinations in one system call
/// (sendmmsg), each datagram gathered from where its packet lies.
///
/// Several packets of one size that wait together go to a destination as one message that the kernel, or the
/// network card, cuts up (UDP_SEGMENT); when the kernel or a device refuses that, they go one by one from
/// then on. All storage is taken at the start.
public struct DatagramFanOut: ~Copyable {
    /// How sending ended for now.
    public enum Progress: Sendable, Equatable {
        /// Every message went, or was given up and counted.
        case done
        /// The kernel has no room: call ``send()`` again later, or ``giveUp()``.
        case blocked
    }

    /// One place to send to.
    public struct Destination: Sendable {
        /// Where.
        public let address: SocketAddress
        /// True when packets go without their header (bare payload).
        public let stripsHeader: Bool
        /// Datagrams that went.
        public internal(set) var sentCount = 0
        /// Datagrams that the kernel refused.
        public internal(set) var errorCount = 0
        /// The first error; stays.
        public internal(set) var firstError: Errno?

        /// A destination; nothing sent yet.
        public init(address: SocketAddress, stripsHeader: Bool) {
            self.address = address
            self.stripsHeader = stripsHeader
        }
    }

    private struct Message {
        var destination: Int32
        var firstPacket: Int32
        var packetCount: Int32
    }

    /// Closed when the fan-out goes; `nil` when it is somebody else's.
    private var socket: UDPSocket?
    private var number: Int32
    private let isConnected: Bool
    private let places: UnsafeMutablePointer<Destination>
    private let placeCount: Int
    /// How many packets one ``load(_:_:)`` takes at most.
    public let packetLimit: Int
    private let messageLimit: Int
    private let memory: UnsafeMutableRawPointer
    private let sender: OpaquePointer
    private let addresses: UnsafeMutablePointer<clinux_address>
    /// Parts of the packets with their headers, then of those without: room for two of each packet.
    private let parts: UnsafeMutablePointer<clinux_part>
    /// When packets, then messages, leave on the monotonic clock, while ``sendOnTime(_:from:count:latenessLimit:)`` runs.
    private let departures: UnsafeMutablePointer<Int64>
    private let messages: UnsafeMutablePointer<Message>
    private let stripsAny: Bool
    /// Parts of each packet that is loaded: 2 where bytes were lent to them, which lie outside their slots.
    private var partsEach = 1
    private var packetCount = 0
    private var messageCount = 0
    private var cursor = 0
    private var hasRetried = false
    /// Packets of different departures are no one message.
    private var isTimed = false
    /// The messages are laid out for one packet to every destination: the next one needs no others, for they
    /// point to where its parts are put.
    private var isLaidOutForOne = false
    /// True while equal packets go as one message; cleared for good when the kernel refuses.
    public private(set) var isSegmenting = true
    /// True once some destination has an error that was not asked for with ``takeNewError()``.
    public private(set) var hasNewError = false
    private var reportedErrors: [Bool]
    /// A datagram that can never be a fragment needs no number of its own (RFC 6864 §4), which the kernel makes with
    /// a keyed hash for each that an unconnected socket sends.
    private var forbidsFragments = false
    /// All destinations get the same bytes, each by a way of its own.
    private let mayRing: Bool
    /// Sends what comes one by one.
    private var ring: SendingRing?
    /// Sends everything to a lone destination that `number` is not connected to: the kernel keeps its way.
    private var direct: Descriptor?
    /// The ring has all its sockets.
    private(set) var isRinging = false

    /// The most bytes of one segmented message, below the 65 507 of UDP over IPv4.
    private static let segmentedByteLimit = 65_000
    /// The most datagrams of one segmented message: UDP_MAX_SEGMENTS of older kernels.
    private static let segmentLimit = 64

    /// A fan-out through `socket` to `destinations`; where there is one, the socket is connected to it already.
    public init(socket: consuming UDPSocket, destinations: [Destination], packetLimit: Int = 64) {
        let number = socket.number
        self.init(socket, number, isConnected: destinations.count == 1, destinations, packetLimit)
    }

    /// A fan-out through the socket `number`, which is somebody else's, outlives it, and stays unconnected: it may
    /// receive from anybody meanwhile.
    public init(through number: Int32, destinations: [Destination], packetLimit: Int = 64) {
        self.init(nil, number, isConnected: false, destinations, packetLimit)
    }

    private init(
        _ socket: consuming UDPSocket?, _ number: Int32, isConnected: Bool, _ destinations: [Destination],
        _ packetLimit: Int
    ) {
        precondition(!destinations.isEmpty)
        self.socket = socket
        self.number = number
        self.isConnected = isConnected
        placeCount = destinations.count
        places = .allocate(capacity: placeCount)
        places.initialize(from: destinations, count: placeCount)
        self.packetLimit = max(1, min(packetLimit, 4096 / destinations.count))
        messageLimit = self.packetLimit * destinations.count
        memory = .allocate(byteCount: clinux_sender_byte_count(Int32(messageLimit)), alignment: 64)
        sender = clinux_sender_make(memory, Int32(messageLimit))
        addresses = .allocate(capacity: destinations.count)
        for (index, destination) in destinations.enumerated() {
            (addresses + index).initialize(to: destination.address.raw)
        }
        parts = .allocate(capacity: self.packetLimit * 4)
        parts.initialize(repeating: clinux_part(), count: self.packetLimit * 4)
        departures = .allocate(capacity: self.packetLimit)
        departures.initialize(repeating: 0, count: self.packetLimit)
        messages = .allocate(capacity: messageLimit)
        messages.initialize(
            repeating: Message(destination: 0, firstPacket: 0, packetCount: 0), count: messageLimit)
        stripsAny = destinations.contains { $0.stripsHeader }
        reportedErrors = [Bool](repeating: false, count: destinations.count)
        let first = destinations[0]
        mayRing =
            !isConnected
            && destinations.allSatisfy {
                $0.stripsHeader == first.stripsHeader && !$0.address.isMulticast
            }
        forbidFragments()
        followHost()
    }

    /// Sends through `socket` from now on, which is like the one before; errors are told anew.
    public mutating func replaceSocket(_ socket: consuming UDPSocket) {
        number = socket.number
        self.socket = consume socket
        forbidFragments()
        followHost()
        for index in 0..<placeCount {
            places[index].firstError = nil
            reportedErrors[index] = false
        }
        hasNewError = false
    }

    /// Looks for the ways to the destinations anew: the host's interfaces, addresses or routes may be others.
    public mutating func followHost() {
        isRinging = false
        ring = mayRing && placeCount > 1 ? SendingRing(beside: number, count: placeCount) : nil
        guard mayRing, placeCount == 1 else { return }
        let opened = clinux_sending_socket(number, addresses)
        setDirect(opened < 0 ? nil : Descriptor(taking: opened))
    }

    /// What has not gone yet is laid out anew: only the messages of a socket that is not connected have an address.
    private mutating func setDirect(_ descriptor: consuming Descriptor?) {
        direct = descriptor
        isLaidOutForOne = false
        if cursor < messageCount { build(fromDestination: 0, packet: Int(messages[cursor].firstPacket)) }
    }

    /// True while a lone destination has a socket of its own.
    var isDirect: Bool { direct != nil }

    private mutating func forbidFragments() {
        guard !isConnected, destinations.allSatisfy({ $0.address.family == .ipv4 }) else { return }
        forbidsFragments = clinux_forbid_fragments(number, 1) == 0
    }

    deinit {
        places.deinitialize(count: placeCount)
        places.deallocate()
        memory.deallocate()
        addresses.deallocate()
        parts.deallocate()
        departures.deallocate()
        messages.deallocate()
    }

    /// The destinations as they are now, in the order given.
    public var destinations: [Destination] {
        Array(UnsafeBufferPointer(start: places, count: placeCount))
    }

    /// Datagrams that the kernel refused so far, of all destinations.
    public var errorCount: Int {
        var count = 0
        for index in 0..<placeCount { count &+= errorCount(of: index) }
        return count
    }

    /// Datagrams that the kernel refused so far, of the destination at `index`.
    public func errorCount(of index: Int) -> Int {
        precondition(index >= 0 && index < placeCount)
        return places[index].errorCount
    }

    /// Makes messages of `packets` from the `first` on (at most `limit` and ``packetLimit``), which must stay where they
    /// are until ``send()`` is done; gives how many it took.
    public mutating func load(
        _ packets: borrowing PacketBatch, from first: Int = 0, atMost limit: Int = .max
    ) -> Int {
        let count = loadParts(packets, from: first, atMost: limit)
        layOut()
        return count
    }

    private mutating func loadParts(
        _ packets: borrowing PacketBatch, from first: Int, atMost limit: Int
    ) -> Int {
        let count = min(packets.count &- first, min(limit, packetLimit))
        partsEach = count > 0 && packets[first].hasLentBytes ? 2 : 1
        for index in 0..<count {
            if partsEach == 2 {
                setPieces(of: packets[first &+ index], at: index)
                continue
            }
            parts[index] = DatagramFanOut.part(of: packets[first &+ index], stripsHeader: false)
            if stripsAny {
                parts[bareOffset &+ index] = DatagramFanOut.part(
                    of: packets[first &+ index], stripsHeader: true)
            }
        }
        packetCount = count
        return count
    }

    private mutating func layOut() {
        if packetCount == 1 && isLaidOutForOne && partsEach == 1 {
            cursor = 0
            hasRetried = false
        } else {
            build(fromDestination: 0, packet: 0)
            isLaidOutForOne = packetCount == 1 && partsEach == 1
        }
    }

    /// Where the parts without headers begin.
    private var bareOffset: Int { packetLimit &* 2 }

    private func setPieces(of packet: borrowing Packet, at index: Int) {
        let pieces = packet.unsafePieces
        parts[2 &* index] = clinux_part(base: pieces.own.baseAddress, byte_count: pieces.own.count)
        parts[2 &* index &+ 1] = clinux_part(base: pieces.lent.baseAddress, byte_count: pieces.lent.count)
        guard stripsAny else { return }
        // A header is never lent.
        let header = min(Int(packet.info.headerByteCount), pieces.own.count)
        parts[bareOffset &+ 2 &* index] = clinux_part(
            base: pieces.own.baseAddress.map { $0 + header }, byte_count: pieces.own.count &- header)
        parts[bareOffset &+ 2 &* index &+ 1] = parts[2 &* index &+ 1]
    }

    @inline(__always)
    private static func part(of packet: borrowing Packet, stripsHeader: Bool) -> clinux_part {
        let bytes = packet.unsafeBytes
        let header = stripsHeader ? min(Int(packet.info.headerByteCount), bytes.count) : 0
        return clinux_part(base: bytes.baseAddress.map { $0 + header }, byte_count: bytes.count &- header)
    }

    /// Sends `count` of `packets` from the `first` on, at most ``packetLimit``, each at its departure, which the calling
    /// thread sleeps for, and those of one departure as one message; gives how many went. It ends early at a signal, at
    /// a packet that is late by more than `latenessLimit`, and at one that is refused: ``send()`` meets with that again.
    /// None go to several destinations.
    public mutating func sendOnTime(
        _ packets: borrowing PacketBatch, from first: Int, count: Int, latenessLimit: Nanoseconds
    ) -> Int {
        guard isConnected else { return 0 }
        isTimed = true
        defer { isTimed = false }
        for index in 0..<loadParts(packets, from: first, atMost: count) {
            departures[index] = packets[first &+ index].info.departure.nanoseconds
        }
        layOut()
        // From here on they are the messages': no message comes before its first packet.
        for index in 0..<messageCount { departures[index] = departures[Int(messages[index].firstPacket)] }
        var error: Int32 = 0
        let messageLimit = Int32(truncatingIfNeeded: messageCount)
        let sent = Int(
            clinux_send_on_time(sender, number, departures, messageLimit, latenessLimit.count, &error))
        countSent(sent)
        // What an earlier datagram brought back is told once; this one was not tried.
        if Errno(error) == .connectionRefused { note(.connectionRefused, 0, count: 1) }
        return sent < messageCount ? Int(messages[sent].firstPacket) : packetCount
    }

    /// Lays out the messages, destination by destination, from packet `packet` of destination `first` on.
    private mutating func build(fromDestination first: Int, packet: Int) {
        messageCount = 0
        cursor = 0
        hasRetried = false
        var start = packet
        for destination in first..<placeCount {
            let base = parts + (places[destination].stripsHeader ? bareOffset : 0)
            while start < packetCount {
                let run = isSegmenting ? runLength(base, start) : 1
                clinux_sender_set(
                    sender, Int32(truncatingIfNeeded: messageCount),
                    isConnected || isDirect ? nil : UnsafePointer(addresses + destination),
                    base + start &* partsEach,
                    Int32(truncatingIfNeeded: run &* partsEach),
                    run > 1 ? UInt16(truncatingIfNeeded: byteCount(base, start)) : 0)
                messages[messageCount] = Message(
                    destination: Int32(truncatingIfNeeded: destination),
                    firstPacket: Int32(truncatingIfNeeded: start), packetCount: Int32(truncatingIfNeeded: run)
                )
                messageCount &+= 1
                start &+= run
            }
            start = 0
        }
    }

    /// Bytes of packet `index`, whose parts begin at `base`.
    @inline(__always)
    private func byteCount(_ base: UnsafeMutablePointer<clinux_part>, _ index: Int) -> Int {
        partsEach == 1
            ? base[index].byte_count : base[2 &* index].byte_count &+ base[2 &* index &+ 1].byte_count
    }

    /// How many packets from `start` on make one segmented message: all of one size, the last perhaps shorter, and of one
    /// departure where that counts.
    private func runLength(_ base: UnsafeMutablePointer<clinux_part>, _ start: Int) -> Int {
        let size = byteCount(base, start)
        if size == 0 { return 1 }
        let limit = min(DatagramFanOut.segmentLimit, max(1, DatagramFanOut.segmentedByteLimit / size))
        var run = 1
        while run < limit, start &+ run < packetCount {
            if isTimed, departures[start &+ run] != departures[start] { break }
            let next = byteCount(base, start &+ run)
            if next == 0 || next > size { break }
            run &+= 1
            if next < size { break }
        }
        return run
    }

    /// Sends what was loaded, as far as the kernel takes it.
    public mutating func send() -> Progress {
        if isLaidOutForOne, cursor == 0, ring != nil { sendByRing() }
        while cursor < messageCount {
            let descriptor = direct?.number ?? number
            let first = Int32(truncatingIfNeeded: cursor)
            let count = Int32(truncatingIfNeeded: messageCount &- cursor)
            let result = systemCall { clinux_send(sender, descriptor, first, count) }
            if result > 0 {
                countSent(Int(result))
            } else if !handle(Errno(-result)) {
                return .blocked
            }
        }
        return .done
    }

    /// Sends the one packet that is loaded by the ring, or opens another of its sockets. What does not go to all is left
    /// for the socket, so some may get it twice.
    private mutating func sendByRing() {
        let part = parts[stripsAny ? bareOffset : 0]
        let datagram = UnsafeRawBufferPointer(start: part.base, count: part.byte_count)
        if isRinging, ring?.send(datagram) == true { return countSent(messageCount) }
        if isRinging { followHost() }
        let next = places[ring?.openedCount ?? 0].address
        if ring?.openNext(to: next) != true { ring = nil }
        isRinging = ring?.isWhole == true
    }

    /// Counts the next `count` messages as sent.
    private mutating func countSent(_ count: Int) {
        for index in cursor..<cursor &+ count {
            places[Int(messages[index].destination)].sentCount &+= Int(messages[index].packetCount)
        }
        cursor &+= count
        hasRetried = false
    }

    /// Deals with the refusal of the message at the cursor; false when it should be tried again later.
    @inline(never)
    private mutating func handle(_ errno: Errno) -> Bool {
        let message = messages[cursor]
        let destination = Int(message.destination)
        switch errno {
        case .wouldBlock, .noBuffers:
            return false
        case _ where isDirect:
            // Its way may be gone; the shared socket finds another, or tells what is wrong.
            setDirect(nil)
            return true
        case .messageTooLong where forbidsFragments:
            // Some way is narrower than the packets.
            forbidsFragments = false
            _ = clinux_forbid_fragments(number, 0)
            return true
        case .inputOutput, .invalidArgument, .noProtocolOption, .messageTooLong, .notSupported:
            if message.packetCount > 1 {
                isSegmenting = false
                isLaidOutForOne = false
                build(fromDestination: destination, packet: Int(message.firstPacket))
                return true
            }
        case .connectionRefused where !hasRetried:
            // What an earlier datagram brought back, told now; this one was not tried.
            hasRetried = true
            note(errno, destination, count: 1)
            return true
        default: break
        }
        note(errno, destination, count: Int(message.packetCount))
        cursor &+= 1
        hasRetried = false
        return true
    }

    private mutating func note(_ errno: Errno, _ destination: Int, count: Int) {
        places[destination].errorCount &+= count
        if places[destination].firstError == nil {
            places[destination].firstError = errno
            hasNewError = true
        }
    }

    /// Drops the messages that could not be sent; gives how many datagrams they were.
    public mutating func giveUp() -> Int {
        var dropped = 0
        while cursor < messageCount {
            dropped &+= Int(messages[cursor].packetCount)
            cursor &+= 1
        }
        return dropped
    }

    /// A destination whose first error was not asked for yet: each is told once.
    public mutating func takeNewError() -> (address: SocketAddress, errno: Errno)? {
        if !hasNewError { return nil }
        for index in 0..<placeCount {
            guard let errno = places[index].firstError, !reportedErrors[index] else { continue }
            reportedErrors[index] = true
            return (places[index].address, errno)
        }
        hasNewError = false
        return nil
    }

    /// Sends one datagram of control beside the stream; losses are nobody's business.
    public func sendBeside(_ bytes: RawSpan, to address: SocketAddress) {
        guard UDPSocket.send(bytes, to: address, by: number) == .connectionRefused else { return }
        _ = UDPSocket.send(bytes, to: address, by: number)
    }
}
