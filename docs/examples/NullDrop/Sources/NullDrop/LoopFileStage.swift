import FreshetCore
import Glibc

/// A source with a timer: repeats a short MPEG-TS file at a constant rate.
struct LoopFileStage: Stage {
    static let descriptor = StageDescriptor(
        name: "loop-file", summary: "repeats a short MPEG-TS file at a constant rate",
        takes: .none, gives: .transportStream,
        parameters: [
            StageParameter("path", .text, default: nil, "the file").declaring(.source),
            StageParameter("rate", .bitRate, default: "1M", "the bit rate"),
        ],
        example: "loop-file path=in.ts rate=2M ! stdout")

    private static let packetByteCount = 7 * TSPacketView.byteCount

    private let path: String
    private let rate: Int
    private var stream: [UInt8] = []
    private var position = 0
    /// When the next packet is due.
    private(set) var nextDeadline: Instant?

    init(arguments: StageArguments) throws(StageError) {
        path = arguments.text("path")
        rate = arguments.bitRate("rate") ?? 0
        guard rate >= 10_000 else { throw .usage("loop-file: rate must be 10k or more") }
    }

    /// Reads the whole file, since `process` must not wait for a disk.
    mutating func start(context: inout StageContext) throws(StageError) {
        guard let file = fopen(path, "re") else {
            throw .failure("cannot open \(path): \(String(cString: strerror(errno)))")
        }
        defer { fclose(file) }
        var packet = [UInt8](repeating: 0, count: TSPacketView.byteCount)
        while fread(&packet, packet.count, 1, file) == 1 { stream += packet }
        guard stream.first == 0x47 else { throw .failure("\(path) is not MPEG-TS") }
        nextDeadline = context.now
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) {
        while let due = nextDeadline, due <= context.now, !output.isFull, var packet = context.allocate() {
            let end = min(position + LoopFileStage.packetByteCount, stream.count)
            packet.append(stream.span.bytes.extracting(position..<end))
            packet.info.arrival = context.now
            position = end % stream.count
            nextDeadline = due + Nanoseconds(Int64(packet.byteCount * 8 * 1_000_000_000 / rate))
            context.counters.add(.bytesOut, packet.byteCount)
            output.append(packet)
        }
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(LoopFileStage.self, in: $0) }
