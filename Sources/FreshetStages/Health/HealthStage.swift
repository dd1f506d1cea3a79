package import FreshetCore

/// `health`: gives a transport stream to a ``HealthMonitor``, and passes it on unchanged.
package struct HealthStage: Stage, ~Copyable {
    package static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "health", summary: "checks MPEG-TS by ETSI TR 101 290 and lists its programs, for --stats",
            takes: [.transportStream, .rtp], gives: [.transportStream, .rtp], mayRunLate: true,
            example: "multicast-receive group=239.77.1.1:5004 ! reorder ! depacketize ! health ! stdout"
        )
        .with([.keepsPayload, .neverFails])
    }

    private var monitor = HealthMonitor()
    private var epoch: UInt32?
    /// The monitor's revision and damage count when they were last passed on.
    private var (revision, damageCount) = (0, 0)

    package init(arguments: StageArguments) throws(StageError) {}

    package mutating func start(context: inout StageContext) throws(StageError) {
        context.health = StreamHealth()
    }

    package mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if input.isEmpty { return }
        while !output.isFull, let packet = input.popFirst() {
            check(packet)
            output.append(packet)
        }
        context.health?.counts = monitor.counts
        if revision != monitor.revision {
            revision = monitor.revision
            context.health?.programs = monitor.programs
        }
    }

    private mutating func check(_ packet: borrowing Packet) {
        let bytes = packet.bytes
        if let epoch, epoch != packet.info.epoch { monitor.restart() }
        epoch = packet.info.epoch
        let start = min(Int(packet.info.headerByteCount), bytes.byteCount)
        // A file is read ahead in bursts, so there its schedule stands for the arrival.
        let arrival =
            packet.info.flags.contains(.hasMediaTime) ? packet.info.mediaTime.asInstant : packet.info.arrival
        monitor.take(bytes.extracting(start..<bytes.byteCount), arrival: arrival)
        guard damageCount != monitor.counts.damageCount else { return }
        damageCount = monitor.counts.damageCount
        packet.info.isDamaged = true
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { unsafe register(HealthStage.self, in: $0) }
