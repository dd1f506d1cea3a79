import FreshetCore
@testable import FreshetEngine
import FreshetNet
import FreshetWire
@_exported import TestPackets
import Testing
@_exported import VirtualTime

/// One network stage with real sockets, run by hand in virtual time: woken as the engine wakes it, its deadlines kept.
final class StreamBench {
    /// The virtual time that each turn takes, unless the clock is held.
    private static let turnInterval = Nanoseconds.microseconds(50)

    // In this order: packets go home before their pool goes.
    private let box: AnyStage
    var input: PacketBatch
    var output: PacketBatch
    var seen: [Seen] = []
    var events: [StageEvent] = []
    private var poller: Poller
    let clock = VirtualClock()
    private var isHeld = false
    /// False leaves what comes out where it is, as a downstream stage that is stuck does.
    var isDraining = true
    let pool: PacketPool

    struct Seen: Equatable {
        var sequence: Int64
        var epoch: UInt32
        var isDiscontinuity: Bool
        var arrival: Instant
        var bytes: [UInt8]
    }

    init<Body: Stage & ~Copyable>(
        _ kind: Body.Type, _ texts: [(name: String, text: String)], slotCount: Int = 1024, batch: Int = 64
    ) throws {
        pool = PacketPool(slotCount: slotCount)
        let arguments = try StageArguments(descriptor: Body.descriptor, texts: texts)
        box = StageBox(
            try Body(arguments: arguments),
            context: StageContext(pool: pool, random: PRNG(seed: 7), now: clock.now))
        input = PacketBatch(capacity: batch)
        output = PacketBatch(capacity: batch)
        poller = try Poller()
        try clock.drive { try box.start() }
        for (tag, number) in [box.pollDescriptor, box.controlDescriptor].enumerated() where number >= 0 {
            try poller.add(number, tag: UInt64(tag), onEdge: true)
        }
        box.context.isReadable = true
        box.context.isControlReadable = true
    }

    /// A receiver at `url`. Its socket buffer is one that every host grants without root.
    static func receiver(_ url: String, _ texts: [(name: String, text: String)] = [], slotCount: Int = 1024)
        throws -> StreamBench
    {
        try StreamBench(
            UDPReceiveStage.self, [("url", url), ("buffer", "200000")] + texts, slotCount: slotCount)
    }

    var now: Instant { clock.now }
    /// Moves the stage's clock on.
    func skip(_ span: Nanoseconds) { clock.advance(by: span) }
    /// Holds the stage's clock where it is, so that nothing ends by time.
    func hold() { isHeld = true }

    /// Puts RTP packet `number` of source 2 into the input.
    func give(_ number: Int) throws {
        guard var packet = pool.allocate() else { throw NotInTime() }
        packet.append(rtp(number).span.bytes)
        packet.info.flags = .hasSequence
        packet.info.headerByteCount = 12
        packet.info.ssrc = 2
        packet.info.extendedSequence = Int64(number)
        packet.info.rtpTimestamp = UInt32(number)
        input.append(packet)
    }

    /// Lets the stage keep what it reads for `span`.
    func gathers(for span: Nanoseconds) { box.context.gatherInterval = span }

    var readsControlWithMedia: Bool { box.context.readsControlWithMedia }

    func count(_ counter: Counter) -> Int { box.context.counters[counter] }
    var isFinished: Bool { box.context.isSourceFinished }
    var nextDeadline: Instant? { box.nextDeadline }

    /// One turn as the engine does it, after whatever has become ready.
    ///
    /// The stage is told that the turn began `lag` ago.
    func turn(lag: Nanoseconds = .zero) throws {
        if !isHeld { skip(StreamBench.turnInterval) }
        for index in 0..<(try poller.wait(until: .zero)) {
            if poller[index].tag == 0 {
                box.context.isReadable = true
            } else {
                box.context.isControlReadable = true
            }
        }
        box.context.now = now - lag
        try clock.drive {
            if let deadline = box.nextDeadline, deadline <= box.context.now, !output.isFull {
                try box.advance(into: &output)
            }
            if !output.isFull { try box.process(&input, into: &output) }
        }
        while let event = box.context.events.popFirst() { events.append(event) }
        if isDraining { drain() }
    }

    /// Takes what came out.
    func drain() {
        while let packet = output.popFirst() {
            seen.append(
                Seen(
                    sequence: packet.info.extendedSequence, epoch: packet.info.epoch,
                    isDiscontinuity: packet.info.flags.contains(.isDiscontinuity),
                    arrival: packet.info.arrival,
                    bytes: Array(packet.unsafeBytes)))
        }
    }

    /// Turns until `condition` holds; throws after the turns of five seconds.
    func run(until condition: () throws -> Bool) throws {
        for _ in 0..<Nanoseconds.seconds(5).count / StreamBench.turnInterval.count {
            if try condition() { return }
            try turn()
        }
        throw NotInTime()
    }

    /// Turns until `duration` has passed.
    func run(for duration: Nanoseconds) throws {
        let end = now + duration
        try run { now >= end }
    }

    /// Ends the stage's input and runs it dry.
    func finish() throws {
        var isDone = false
        try run {
            if !isDone { isDone = try input.isEmpty && clock.drive { try box.finish(into: &output) } }
            return isDone
        }
    }

    func run(untilSeen count: Int) throws { try run { seen.count >= count } }

    deinit {
        input.removeAll()
        output.removeAll()
    }
}

/// A sender made by hand: one socket, and where its media and control go.
struct Hand: ~Copyable {
    let socket: UDPSocket
    let media: SocketAddress

    init(_ media: String, _ port: UInt16, from host: String = "127.0.0.1") throws {
        guard let own = SocketAddress(host, port: 0), let address = SocketAddress(media, port: port) else {
            throw NotInTime()
        }
        let socket = try UDPSocket(.ipv4)
        try socket.bind(own, isShared: false)
        try socket.setMulticastInterface(try NetworkInterface.named("lo"))
        self.socket = socket
        self.media = address
    }

    func send(_ bytes: [UInt8]) {
        let error = socket.send(bytes.span.bytes, to: media)
        #expect(error == nil)
    }

    func tell(_ datagram: ControlDatagram) {
        let error = socket.send(datagram.bytes.span.bytes, to: media.with(port: media.port + 1))
        #expect(error == nil)
    }
}
