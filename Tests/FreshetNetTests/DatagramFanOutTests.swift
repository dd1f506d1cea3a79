import FreshetCore
import Testing

@testable import FreshetNet

@Suite struct DatagramFanOutTests {
    private func fanOut(
        _ destinations: [DatagramFanOut.Destination], packetLimit: Int = 64
    ) throws -> DatagramFanOut {
        let socket = try UDPSocket(.ipv4)
        if destinations.count == 1 { try socket.connect(destinations[0].address) }
        return DatagramFanOut(socket: socket, destinations: destinations, packetLimit: packetLimit)
    }

    @Test func `every destination gets every packet, bare ones without the header`() throws {
        let pool = PacketPool(slotCount: 64)
        let whole = try Listener()
        let bare = try Listener()
        let third = try Listener()
        let sent = (0..<20).map { datagram($0, byteCount: 1328 - $0 % 3) }
        var packets = try batch(sent, headerByteCount: 12, from: pool)
        var fanOut = try fanOut([
            .init(address: whole.address, stripsHeader: false),
            .init(address: bare.address, stripsHeader: true),
            .init(address: third.address, stripsHeader: false),
        ])
        let taken = send(packets, by: &fanOut)
        #expect(taken == 20)
        packets.removeAll()
        for listener in [whole, bare, third] { try listener.receive(until: 20) }
        #expect(whole.datagrams == sent)
        #expect(third.datagrams == sent)
        #expect(bare.datagrams == sent.map { Array($0.dropFirst(12)) })
        let counts = fanOut.destinations.map(\.sentCount)
        #expect(counts == [20, 20, 20])
        #expect(try whole.isQuiet() && bare.isQuiet() && third.isQuiet())
    }

    @Test func `packets with lent bytes come whole, and bare ones without the header`() throws {
        let pool = PacketPool(slotCount: 64)
        let whole = try Listener()
        let bare = try Listener()
        let sent = (0..<20).map { datagram($0, byteCount: 1328 - $0 % 3 / 2) }
        let media = UnsafeMutableRawBufferPointer.allocate(byteCount: 20 * 1316, alignment: 8)
        defer { media.deallocate() }
        var packets = PacketBatch(capacity: 20)
        for (index, bytes) in sent.enumerated() {
            guard var packet = pool.allocate() else { throw NotInTime() }
            let payload = UnsafeMutableRawBufferPointer(
                rebasing: media[index * 1316..<index * 1316 + bytes.count - 12])
            payload.copyBytes(from: bytes.dropFirst(12))
            packet.unsafeLend(UnsafeRawBufferPointer(payload))
            packet.prepend(byteCount: 12) { header in
                for offset in 0..<12 {
                    header.storeBytes(of: bytes[offset], toByteOffset: offset, as: UInt8.self)
                }
            }
            packet.info.headerByteCount = 12
            packets.append(packet)
        }
        var fanOut = try fanOut([
            .init(address: whole.address, stripsHeader: false),
            .init(address: bare.address, stripsHeader: true),
        ])
        let taken = send(packets, by: &fanOut)
        #expect(taken == 20)
        let isStillLent = packets[0].hasLentBytes
        #expect(isStillLent)
        // One alone, after many: its message is laid out anew.
        var last = PacketBatch(capacity: 1)
        last.append(packets[19].share())
        for _ in 0..<2 { #expect(send(last, by: &fanOut) == 1) }
        last.removeAll()
        packets.removeAll()
        for listener in [whole, bare] { try listener.receive(until: 22) }
        let expected = sent + [sent[19], sent[19]]
        #expect(whole.datagrams == expected)
        #expect(bare.datagrams == expected.map { Array($0.dropFirst(12)) })
    }

    @Test func `segmented runs and lone packets come as the same datagrams`() throws {
        let pool = PacketPool(slotCount: 64)
        let sizes = [1328, 1328, 1328, 700, 1328, 12, 12, 1328, 1329, 1329, 1, 1328]
        let sent = sizes.enumerated().map { datagram($0, byteCount: $1) }
        let joined = try Listener()
        let lone = try Listener()
        var packets = try batch(sent, from: pool)
        var segmenting = try fanOut([.init(address: joined.address, stripsHeader: false)])
        let joinedCount = send(packets, by: &segmenting)
        #expect(joinedCount == sent.count)
        // A limit of one packet leaves nothing to join.
        var single = try fanOut([.init(address: lone.address, stripsHeader: false)], packetLimit: 1)
        while !packets.isEmpty {
            let loneCount = send(packets, by: &single)
            #expect(loneCount == 1)
            _ = packets.popFirst()
        }
        try joined.receive(until: sent.count)
        try lone.receive(until: sent.count)
        #expect(joined.datagrams == sent)
        #expect(lone.datagrams == sent)
        let isSegmenting = segmenting.isSegmenting
        #expect(isSegmenting)
    }

    @Test func `a batch longer than the limit is taken in parts`() throws {
        let pool = PacketPool(slotCount: 64)
        let listener = try Listener()
        let sent = (0..<10).map { datagram($0, byteCount: 200) }
        var packets = try batch(sent, from: pool)
        var fanOut = try fanOut([.init(address: listener.address, stripsHeader: false)], packetLimit: 4)
        var taken: [Int] = []
        while !packets.isEmpty {
            let count = try #require(send(packets, by: &fanOut))
            taken.append(count)
            for _ in 0..<count { _ = packets.popFirst() }
        }
        #expect(taken == [4, 4, 2])
        try listener.receive(until: 10)
        #expect(listener.datagrams == sent)
    }

    @Test func `a destination that the kernel refuses stops no other and is told once`() throws {
        let pool = PacketPool(slotCount: 64)
        let first = try Listener()
        let last = try Listener()
        // Broadcast without leave to broadcast: the kernel says no at once.
        let refused = try #require(SocketAddress("255.255.255.255", port: 9))
        var fanOut = try fanOut([
            .init(address: first.address, stripsHeader: false),
            .init(address: refused, stripsHeader: false),
            .init(address: last.address, stripsHeader: false),
        ])
        var sent: [[UInt8]] = []
        var told: [SocketAddress] = []
        for _ in 0..<3 {
            let run = (0..<8).map { datagram(sent.count + $0, byteCount: 600 + $0) }
            var packets = try batch(run, from: pool)
            let taken = send(packets, by: &fanOut)
            #expect(taken == 8)
            packets.removeAll()
            sent += run
            while let error = fanOut.takeNewError() { told.append(error.address) }
        }
        try first.receive(until: sent.count)
        try last.receive(until: sent.count)
        #expect(first.datagrams == sent)
        #expect(last.datagrams == sent)
        #expect(told == [refused])
        let counts = fanOut.destinations.map { [$0.sentCount, $0.errorCount] }
        #expect(counts == [[24, 0], [0, 24], [24, 0]])
    }

    @Test func `a closed port stops no other destination`() throws {
        let pool = PacketPool(slotCount: 64)
        let closed = try ClosedPort()
        defer { withExtendedLifetime(closed) {} }
        let open = try Listener()
        var fanOut = try fanOut([
            .init(address: closed.address, stripsHeader: false),
            .init(address: open.address, stripsHeader: false),
        ])
        var sent: [[UInt8]] = []
        for _ in 0..<5 {
            let run = (0..<6).map { datagram(sent.count + $0, byteCount: 100) }
            var packets = try batch(run, from: pool)
            let taken = send(packets, by: &fanOut)
            #expect(taken == 6)
            packets.removeAll()
            sent += run
        }
        try open.receive(until: sent.count)
        #expect(open.datagrams == sent)
    }

    @Test func `the one destination's closed port is told once, and it gets packets when it opens`() throws {
        let pool = PacketPool(slotCount: 64)
        let closed = try ClosedPort()
        let address = closed.address
        let socket = try UDPSocket(.ipv4)
        try socket.connect(address)
        let own = socket.localAddress
        var fanOut = DatagramFanOut(
            socket: socket, destinations: [.init(address: address, stripsHeader: false)], packetLimit: 64)
        var told = 0
        var index = 0
        func sendOne(_ fanOut: inout DatagramFanOut) throws {
            var packets = try batch([datagram(index, byteCount: 50)], from: pool)
            index += 1
            let taken = send(packets, by: &fanOut)
            #expect(taken == 1)
            packets.removeAll()
            while let error = fanOut.takeNewError() {
                #expect(error.address == address && error.errno == .connectionRefused)
                told += 1
            }
        }
        try persist {
            try sendOne(&fanOut)
            return fanOut.destinations[0].errorCount >= 3
        }
        #expect(told == 1)
        let listener = try closed.open(to: try #require(own))
        try sendOne(&fanOut)
        try sendOne(&fanOut)
        try listener.receive(until: 2)
        #expect(
            listener.datagrams == [datagram(index - 2, byteCount: 50), datagram(index - 1, byteCount: 50)])
    }

    /// Packets of one size that depart at `departures`.
    private func timed(_ departures: [Instant], from pool: PacketPool) throws -> PacketBatch {
        let packets = try batch(departures.indices.map { datagram($0, byteCount: 100) }, from: pool)
        for (index, departure) in departures.enumerated() { packets[index].info.departure = departure }
        return packets
    }

    @Test func `on time, no packet leaves before its departure, and none that is late`() throws {
        let pool = PacketPool(slotCount: 64)
        let listener = try Listener()
        listener.socket.reportTimestamps()
        var fanOut = try fanOut([.init(address: listener.address, stripsHeader: false)])
        let start = MonotonicClock.now
        let departures = [5, 10, 15, -5_000, 20].map { start + .milliseconds($0) }
        let packets = try timed(departures, from: pool)
        let sent = fanOut.sendOnTime(packets, from: 0, count: 5, latenessLimit: .seconds(4))
        #expect(sent == 3 && fanOut.destinations[0].sentCount == 3)
        #expect(MonotonicClock.now >= departures[2])
        for departure in departures[..<3] {
            try listener.waitUntilReadable()
            _ = try listener.reader.receive(listener.socket, limit: 1, pool: listener.pool).get()
            guard let packet = listener.reader.next(pool: listener.pool) else { throw NotInTime() }
            // The wall clock, by which the kernel stamps, is compared with ours to a few microseconds.
            #expect(listener.reader.arrival >= departure - .milliseconds(1))
            listener.kept.append(packet)
        }
        #expect(listener.datagrams == (0..<3).map { datagram($0, byteCount: 100) })
        #expect(try listener.isQuiet())
        let rest = fanOut.sendOnTime(packets, from: 4, count: 1, latenessLimit: .seconds(4))
        #expect(rest == 1)
    }

    @Test func `on time, packets of one departure go together, and none of the next with them`() throws {
        let pool = PacketPool(slotCount: 64)
        let listener = try Listener()
        var fanOut = try fanOut([.init(address: listener.address, stripsHeader: false)])
        let start = MonotonicClock.now
        let departures = [2, 2, 2, 8, 8, -5_000].map { start + .milliseconds($0) }
        let packets = try timed(departures, from: pool)
        #expect(fanOut.sendOnTime(packets, from: 0, count: 6, latenessLimit: .seconds(4)) == 5)
        #expect(MonotonicClock.now >= departures[4] && fanOut.destinations[0].sentCount == 5)
        try listener.receive(until: 5)
        #expect(listener.datagrams == (0..<5).map { datagram($0, byteCount: 100) })
        // Departures count for that call alone.
        #expect(fanOut.load(packets, from: 3) == 3 && fanOut.send() == .done)
        try listener.receive(until: 8)
        #expect(listener.datagrams.suffix(3) == (3..<6).map { datagram($0, byteCount: 100) })
    }

    @Test func `on time, nothing goes to several destinations, and a refusal is told`() throws {
        let pool = PacketPool(slotCount: 64)
        let first = try Listener()
        let second = try Listener()
        let packets = try timed([MonotonicClock.now], from: pool)
        var several = try fanOut([first, second].map { .init(address: $0.address, stripsHeader: false) })
        let sent = several.sendOnTime(packets, from: 0, count: 1, latenessLimit: .seconds(60))
        #expect(sent == 0)
        let closed = try ClosedPort()
        defer { withExtendedLifetime(closed) {} }
        var lone = try fanOut([.init(address: closed.address, stripsHeader: false)])
        try persist {
            _ = lone.sendOnTime(packets, from: 0, count: 1, latenessLimit: .seconds(3600))
            return lone.errorCount > 0
        }
        let error = lone.takeNewError()
        #expect(error?.address == closed.address && error?.errno == .connectionRefused)
    }

    @Test func `control goes beside the stream from the same address`() throws {
        let media = try Listener()
        let control = try Listener()
        let fanOut = try fanOut([.init(address: media.address, stripsHeader: false)])
        let bytes: [UInt8] = [7, 8, 9]
        fanOut.sendBeside(bytes.span.bytes, to: control.address)
        try control.receive(until: 1)
        #expect(control.datagrams == [bytes])
        #expect(try media.isQuiet())
    }

    @Test func `another socket takes over, and its errors are told anew`() throws {
        let pool = PacketPool(slotCount: 8)
        let listener = try Listener()
        let closed = try ClosedPort()
        defer { withExtendedLifetime(closed) {} }
        let packets = try batch([datagram(1, byteCount: 100)], from: pool)
        var fanOut = try fanOut([.init(address: closed.address, stripsHeader: false)])
        // The answer to the first datagram is told by a later one.
        try persist {
            _ = send(packets, by: &fanOut)
            return fanOut.hasNewError
        }
        #expect(fanOut.takeNewError() != nil)
        let socket = try UDPSocket(.ipv4)
        try socket.connect(listener.address)
        fanOut.replaceSocket(socket)
        #expect(fanOut.destinations[0].firstError == nil)
        #expect(send(packets, by: &fanOut) == 1)
        try listener.receive(until: 1)
    }

    @Test(arguments: ["127.0.0.1", "::1"])
    func `a lone destination is sent to by a socket of its own, from the shared one's port`(_ host: String)
        throws
    {
        let pool = PacketPool(slotCount: 64)
        let listener = try Listener(host)
        let shared = try UDPSocket(listener.address.family)
        try shared.bind(.any(listener.address.family, port: 0), isShared: false)
        var fanOut = DatagramFanOut(
            through: shared.number, destinations: [.init(address: listener.address, stripsHeader: false)])
        let sent = (0..<9).map { datagram($0, byteCount: 1328) }
        for range in [0..<1, 1..<2, 2..<6] {
            let packets = try batch(Array(sent[range]), from: pool)
            #expect(send(packets, by: &fanOut) == range.count)
        }
        // The host changes between loading and sending.
        let last = try batch(Array(sent[6...]), from: pool)
        #expect(fanOut.load(last) == 3)
        fanOut.followHost()
        #expect(fanOut.send() == .done)
        try listener.receive(until: last.count + 6)
        #expect(listener.datagrams == sent)
        #expect(listener.lastSender.port == shared.localAddress?.port)
        let isDirect = fanOut.isDirect
        #expect(isDirect)
    }

    @Test func `what a lone destination's own socket refuses is left to the shared one`() throws {
        let pool = PacketPool(slotCount: 8, slotByteCount: 70_000)
        let listener = try Listener()
        let shared = try UDPSocket(.ipv4)
        var fanOut = DatagramFanOut(
            through: shared.number, destinations: [.init(address: listener.address, stripsHeader: false)])
        let sent = [100, 66_000, 100].enumerated().map { datagram($0, byteCount: $1) }
        var states: [Bool] = []
        for one in sent {
            let packets = try batch([one], from: pool)
            #expect(send(packets, by: &fanOut) == 1)
            states.append(fanOut.isDirect)
        }
        #expect(states == [true, false, false])
        try listener.receive(until: 2)
        #expect(listener.datagrams == [sent[0], sent[2]])
        #expect(fanOut.errorCount == 1)
    }
}
