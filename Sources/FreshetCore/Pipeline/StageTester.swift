/// Runs one stage in a test, in virtual time and without an engine, sockets or threads.
///
/// ```swift
/// let tester = try StageTester(DropNullsStage.self, ["enabled": "true"])
/// let output = try tester.process([nullPacket + videoPacket]) + tester.finish()
/// #expect(output == [videoPacket])
/// ```
///
/// The stage meets the hard cases of a pipeline: its input packets are shared, and its output has space for two.
public final class StageTester {
    /// A stage that is still busy after so many calls at one instant is taken to be in an endless loop.
    private static let callLimit = 1_000_000

    private let stage: AnyStage
    private var input = PacketBatch(capacity: 16)
    private var output = PacketBatch(capacity: 2)
    /// The second handle of each packet in `input`.
    private var shares = PacketBatch(capacity: 16)
    /// Declared last, since it must outlive all packets.
    private let pool: PacketPool

    /// Makes a stage of `type` with `arguments`, written as in a pipeline, and starts it.
    public init<Body: Stage & ~Copyable>(_ type: Body.Type, _ arguments: KeyValuePairs<String, String> = [:])
        throws(StageError)
    {
        let pool = PacketPool(slotCount: 4096)
        let read = try StageArguments(
            descriptor: Body.descriptor, texts: arguments.map { ($0.key, $0.value) })
        stage = try StageKind(type).make(read, StageContext(pool: pool, random: PRNG(seed: 0)))
        self.pool = pool
        try stage.start()
    }

    /// What the stage has counted.
    public var counters: Counters { stage.context.counters }

    /// True when the stage is a source, and has ended.
    public var isSourceFinished: Bool { stage.isSourceFinished }

    /// What the stage has reported since the last call.
    public func takeEvents() -> [StageEvent] {
        var events: [StageEvent] = []
        while let event = stage.context.events.popFirst() { events.append(event) }
        return events
    }

    /// Gives the stage `packets`, of at most 1984 bytes each, and returns its output. Throws if it does not take them all.
    @discardableResult
    public func process(_ packets: [[UInt8]]) throws(StageError) -> [[UInt8]] {
        var given: [[UInt8]] = []
        for bytes in packets {
            if input.isFull { given += try drain() }
            guard var packet = pool.allocate() else {
                throw .failure("the stage holds all packets of the pool")
            }
            guard bytes.count <= packet.spareByteCount else {
                throw .usage("a packet has at most \(packet.spareByteCount) bytes, not \(bytes.count)")
            }
            packet.append(bytes.span.bytes)
            packet.info.arrival = stage.context.now
            shares.append(packet.share())
            input.append(packet)
        }
        return try given + drain()
    }

    /// Lets `duration` pass, wakes the stage at each of its deadlines, and returns its output.
    @discardableResult
    public func advance(by duration: Nanoseconds) throws(StageError) -> [[UInt8]] {
        let end = stage.context.now + duration
        var given = try runUntilIdle()
        while let deadline = stage.nextDeadline, deadline > stage.context.now, deadline < end {
            stage.context.now = deadline
            given += try runUntilIdle()
        }
        stage.context.now = end
        return try given + runUntilIdle()
    }

    /// Gives the stage new `arguments`, as a reload does.
    public func change(to arguments: KeyValuePairs<String, String>) throws(StageError) {
        let texts = arguments.map { (name: $0.key, text: $0.value) }
        stage.context.change(to: try StageArguments(descriptor: stage.descriptor, texts: texts))
    }

    /// Ends the stream, and returns what the stage still held. Time passes as far as the stage needs it.
    @discardableResult
    public func finish() throws(StageError) -> [[UInt8]] {
        var given: [[UInt8]] = []
        for _ in 0..<StageTester.callLimit {
            // The engine goes on calling a stage that finishes, unless that is the source.
            if !stage.descriptor.takes.isEmpty { given += try runUntilIdle() }
            let isDone = try stage.finish(into: &output)
            if !isDone, output.isEmpty, let deadline = stage.nextDeadline {
                stage.context.now = max(stage.context.now, deadline)
            }
            given += takeOutput()
            if isDone { return given }
        }
        throw .failure("the stage does not finish")
    }

    private func drain() throws(StageError) -> [[UInt8]] {
        defer { shares.removeAll() }
        let given = try runUntilIdle()
        guard input.isEmpty else {
            input.removeAll()
            throw .failure("the stage leaves packets in its input, although its output has space")
        }
        return given
    }

    private func runUntilIdle() throws(StageError) -> [[UInt8]] {
        var given: [[UInt8]] = []
        for _ in 0..<StageTester.callLimit {
            let waitingCount = input.count
            stage.context.isReadable = stage.pollDescriptor >= 0
            _ = try stage.run(&input, into: &output, deadline: stage.nextDeadline)
            if output.isEmpty, input.count == waitingCount { return given }
            given += takeOutput()
            if stage.isSourceFinished { return given }
        }
        throw .failure("the stage gives packets without end, while no time passes")
    }

    private func takeOutput() -> [[UInt8]] {
        var packets: [[UInt8]] = []
        while let packet = output.popFirst() { packets.append(Array(packet.unsafeBytes)) }
        return packets
    }
}
