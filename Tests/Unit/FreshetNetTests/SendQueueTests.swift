import FreshetCore
import FreshetNet
import Glibc
import Testing

@Suite struct SendQueueTests {
    private func failures(_ queue: SendQueue) -> [SocketAddress: SendQueue.Failure] {
        var found: [SocketAddress: SendQueue.Failure] = [:]
        queue.takeFailures { found[$0] = $1 }
        return found
    }

    @Test func `every destination gets every packet, raw ones without the header`() throws {
        let (whole, bare, third) = (try Listener(), try Listener(), try Listener())
        let sent = (0..<300).map { datagram($0, byteCount: 328 - $0 % 3) }
        let queue = try SendQueue(to: [
            .init(whole.address), .init(bare.address, stripsHeader: true), .init(third.address),
        ])
        try queue.sendSurely(sent, headerByteCount: 12)
        for listener in [whole, bare, third] { try listener.receive(until: sent.count) }
        #expect(whole.datagrams == sent && third.datagrams == sent)
        #expect(bare.datagrams == sent.map { Array($0.dropFirst(12)) })
        #expect(queue.destinations.map(\.sentCount) == [300, 300, 300])
        #expect(try whole.isQuiet() && bare.isQuiet() && third.isQuiet())
    }

    @Test func `segmented runs and lone packets come as the same datagrams`() throws {
        let sizes =
            [1328, 1328, 1328, 700, 1328, 12, 12, 1328, 1329, 1329, 1] + Array(repeating: 1328, count: 70)
        let sent = sizes.enumerated().map { datagram($0, byteCount: $1) }
        let (joined, lone) = (try Listener(), try Listener())
        let isJoining = joined.joins()
        let segmenting = try SendQueue(to: [.init(joined.address)])
        try segmenting.sendSurely(sent)
        let single = try SendQueue(to: [.init(lone.address)])
        for one in sent { try single.sendSurely([one]) }
        for listener in [joined, lone] { try listener.receive(until: sent.count) }
        #expect(joined.datagrams == sent && lone.datagrams == sent)
        #expect(segmenting.destinations[0].isSegmenting && (!isJoining || joined.messageCount < 10))
    }

    @Test(arguments: [1, 8])
    func `a destination that the kernel refuses costs the others nothing and is reported once`(batch: Int)
        throws
    {
        let (first, last) = (try Listener(), try Listener())
        // A socket that may not broadcast is refused at once.
        let refused = try #require(SocketAddress("127.255.255.255", port: 9))
        let queue = try SendQueue(to: [first.address, refused, last.address].map { .init($0) })
        let sent = (0..<24).map { datagram($0, byteCount: 600) }
        var told: [SocketAddress] = []
        for start in stride(from: 0, to: sent.count, by: batch) {
            try queue.sendSurely(Array(sent[start..<start + batch]))
            told += failures(queue).keys
        }
        for listener in [first, last] { try listener.receive(until: sent.count) }
        #expect(try first.datagrams == sent && last.datagrams == sent && first.isQuiet() && last.isQuiet())
        #expect(told == [refused] && queue.refusedCount == 24)
        #expect(
            queue.destinations.map { [$0.sentCount, $0.refusedCount] } == [[24, 0], [0, 24], [24, 0]])
        var missed: [SocketAddress: Int] = [:]
        for _ in 0..<2 { queue.takeDropped { missed[$0, default: 0] += $1 } }
        #expect(missed == [refused: 24])
    }

    @Test func `a closed port stops no other destination`() throws {
        let closed = try ClosedPort()
        defer { withExtendedLifetime(closed) {} }
        let open = try Listener()
        let queue = try SendQueue(to: [.init(closed.address), .init(open.address)])
        let sent = (0..<30).map { datagram($0, byteCount: 100) }
        for start in stride(from: 0, to: 30, by: 6) { try queue.sendSurely(Array(sent[start..<start + 6])) }
        try open.receive(until: sent.count)
        #expect(open.datagrams == sent)
    }

    @Test func `the one destination's closed port is reported once, and it gets packets when it opens`()
        throws
    {
        let closed = try ClosedPort()
        let socket = try UDPSocket(.ipv4)
        try socket.connect(closed.address)
        let own = socket.localAddress
        let queue = SendQueue()
        queue.addChannel(socket, to: [.init(closed.address)])
        var told: [SendQueue.Failure] = []
        try persist {
            try queue.sendSurely([datagram(0, byteCount: 50)])
            told += failures(queue).values
            return queue.refusedCount >= 3
        }
        #expect(told == [.refused(.connectionRefused)])
        let listener = try closed.open(to: try #require(own))
        let sent = [1, 2].map { datagram($0, byteCount: 50) }
        for one in sent { try queue.sendSurely([one]) }
        try listener.receive(until: 2)
        #expect(listener.datagrams == sent)
    }

    @Test func `a datagram out of turn comes from the stream's address`() throws {
        let (media, other) = (try Listener(), try Listener())
        let queue = try SendQueue(to: [.init(media.address)])
        let bytes: [UInt8] = [7, 8, 9]
        try queue.sendSurely([[1]])
        let failure = queue.send(bytes.span.bytes, to: other.address)
        #expect(failure == nil)
        for listener in [media, other] { try listener.receive(until: 1) }
        #expect(try other.datagrams == [bytes] && other.lastSender == media.lastSender && media.isQuiet())
    }

    @Test func `another socket takes over, and its errors are reported afresh`() throws {
        let closed = try ClosedPort()
        defer { withExtendedLifetime(closed) {} }
        let queue = try SendQueue(to: [.init(closed.address)])
        for _ in 0..<2 {
            // The error of a datagram is reported by a later one.
            try persist {
                try queue.sendSurely([[1]])
                return !failures(queue).isEmpty
            }
            let socket = try UDPSocket(.ipv4)
            try socket.connect(closed.address)
            queue.replaceSocket(of: 0, by: socket)
        }
        #expect(queue.refusedCount >= 2)
    }

    @Test func `a relay's destinations change between packets, and all hear from its port`() throws {
        try changeDestinations(on: "127.0.0.1")
    }

    @Test func `a relay's destinations change, on the IPv6 loopback`() throws {
        try changeDestinations(on: "::1")
    }

    private func changeDestinations(on host: String) throws {
        let (leaving, staying, joining) = (try Listener(host), try Listener(host), try Listener(host))
        let relay = try Listener(host)
        let queue = SendQueue(through: relay.socket.number)
        let sent = (0..<9).map { datagram($0, byteCount: 1328) }
        try queue.sendSurely([sent[0]])
        queue.setDestinations([leaving.address, staying.address], now: .zero)
        var packets = try batch(Array(sent[1..<5]), from: relay.pool)
        while let packet = packets.popFirst() { queue.append(packet, now: .zero) }
        queue.setDestinations([joining.address, staying.address], now: .zero)
        try queue.sendSurely(Array(sent[5...]))
        for (listener, range) in [(leaving, 1..<5), (staying, 1..<9), (joining, 5..<9)] {
            try listener.receive(until: range.count)
            #expect(try listener.datagrams == Array(sent[range]) && listener.isQuiet())
            #expect(listener.lastSender == relay.address)
        }
    }

    // MARK: Full sockets

    /// A queue in virtual time whose sockets take a few datagrams and then block until the test reads them. A loopback UDP
    /// socket never blocks, so each descriptor is made one end of a local datagram pair.
    private final class Bench {
        // In this order: packets go home before their pool goes.
        let queue = SendQueue()
        private let pool = PacketPool(slotCount: 2048)
        private var ends: [Int32] = []
        private(set) var received: [[Int]] = []
        private(set) var offered = 0
        var now = Instant.zero

        init(destinations count: Int) throws {
            for index in 0..<count {
                var pair: [Int32] = [-1, -1]
                let kind = Int32(SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue)
                try #require(socketpair(AF_UNIX, kind, 0, &pair) == 0)
                let socket = try UDPSocket(.ipv4)
                let isReplaced = dup2(pair[0], socket.number) >= 0
                try #require(isReplaced && close(pair[0]) == 0)
                _ = socket.setSendBuffer(16_384)
                queue.addChannel(
                    socket, to: [.init(try #require(SocketAddress("127.0.0.\(index + 1)", port: 9)))])
                ends.append(pair[1])
                received.append([])
            }
        }

        deinit {
            queue.discard(now: now)
            for end in ends { close(end) }
        }

        /// One millisecond: offers `count` packets, flushes, and lets each destination read at most so many.
        func step(offering count: Int, reading limits: [Int]) throws {
            now = now + .milliseconds(1)
            let taken = min(count, queue.freeCount)
            for _ in 0..<taken {
                var packets = try batch([datagram(offered, byteCount: 4)], from: pool)
                if let packet = packets.popFirst() { queue.append(packet, now: now) }
                offered += 1
            }
            queue.flush(hasBacklog: taken < count, now: now)
            var bytes = [UInt8](repeating: 0, count: 2048)
            for (index, limit) in limits.enumerated() {
                for _ in 0..<limit {
                    let length = recv(ends[index], &bytes, bytes.count, Int32(MSG_DONTWAIT))
                    if length <= 0 { break }
                    // A segmented message arrives whole.
                    for start in stride(from: 0, to: length, by: 4) {
                        received[index].append(bytes[start..<start + 4].reduce(0) { $0 << 8 | Int($1) })
                    }
                }
            }
        }
    }

    @Test(arguments: [0, 40])
    func `a destination that is down or slow delays no other, and its losses are counted`(readEvery: Int)
        throws
    {
        let bench = try Bench(destinations: 3)
        for step in 1...2000 {
            try bench.step(offering: 4, reading: [9, readEvery > 0 && step % readEvery == 0 ? 1 : 0, 9])
            try #require(bench.received[0].count == step * 4 && bench.received[2].count == step * 4)
        }
        #expect(bench.received[0] == Array(0..<8000) && bench.received[2] == Array(0..<8000))
        for _ in 0..<100 { try bench.step(offering: 0, reading: [9, 99, 9]) }
        let slow = bench.queue.destinations[1]
        #expect(
            bench.queue.isEmpty && slow.droppedCount > 1000 && bench.queue.droppedCount == slow.droppedCount)
        #expect(bench.received[1].count == 8000 - slow.droppedCount)
        #expect(bench.received[1] == Set(bench.received[1]).sorted())
        #expect(failures(bench.queue) == [slow.address: .congested] && failures(bench.queue).isEmpty)
    }

    @Test(arguments: [1, 2])
    func `an unpaced caller waits for a slow destination, and nothing is lost`(count: Int) throws {
        let bench = try Bench(destinations: count)
        for step in 0..<5000 where bench.received[0].count < 10_000 {
            let limits = [step % 10 == 0 ? 1 : 0, 99].prefix(count)
            try bench.step(offering: 10_000 - bench.offered, reading: Array(limits))
        }
        #expect(bench.received.allSatisfy { $0 == Array(0..<10_000) } && bench.queue.droppedCount == 0)
    }

    @Test func `a destination that is down stalls an unpaced caller only once`() throws {
        let bench = try Bench(destinations: 2)
        for _ in 0..<100 { try bench.step(offering: 20_000 - bench.offered, reading: [0, 99]) }
        #expect(bench.received[1] == Array(0..<20_000))
    }

    @Test func `if no destination accepts anything, the queue empties in bounded time`() throws {
        let bench = try Bench(destinations: 1)
        for _ in 0..<200 { try bench.step(offering: 1, reading: [0]) }
        #expect(bench.queue.retryDeadline != nil || bench.queue.droppedCount > 0)
        for _ in 0..<300 { try bench.step(offering: 0, reading: [0]) }
        let destination = bench.queue.destinations[0]
        #expect(bench.queue.isEmpty && bench.queue.retryDeadline == nil)
        #expect(destination.droppedCount > 0 && destination.sentCount + destination.droppedCount == 200)
    }
}
