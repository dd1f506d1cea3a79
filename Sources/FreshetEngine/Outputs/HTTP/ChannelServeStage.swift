internal import FreshetCore

/// `channel-serve`: gives the stream to the HTTP clients of a channel of `freshet serve`.
struct ChannelServeStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "channel-serve",
            summary: "gives the stream to the HTTP clients of a channel of freshet serve",
            takes: [.transportStream, .bytes], gives: .none, mayRunLate: true,
            example: "multicast-receive url=rtp://239.77.1.1:5004 ! reorder ! depacketize ! channel-serve")
    }

    private let board: StreamBoard
    private var feed: StreamFeed?

    init(arguments: StageArguments) throws(StageError) {
        guard let host = RunHost.current else {
            throw .usage("channel-serve works only in a channel of freshet serve; use http-serve here")
        }
        board = host.board
    }

    /// Takes everything that comes, whatever clients do.
    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        if input.isEmpty { return }
        while let packet = input.popFirst() {
            if feed == nil { feed = board.feed(first: packet) }
            feed?.take(packet)
            context.counters.add(.packetsIn)
            context.counters.add(.bytesIn, packet.byteCount)
        }
        context.counters[.continuityErrors] = feed?.missingCount ?? 0
        board.notePackets(at: context.now)
        board.wakeClients()
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(ChannelServeStage.self, in: $0) }
