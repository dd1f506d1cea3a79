import FreshetCore
import FreshetNet
import TestSupport
import Testing

@testable import FreshetEngine

/// `tree-send` with a coordinator that is not in its own process.
@Suite(.serialized) struct TreeSendStageTests {
    /// The stage, and packets in front of it.
    private final class Source {
        private let stage: AnyStage
        @exclusivity(unchecked) private var input = PacketBatch(capacity: 8)
        @exclusivity(unchecked) private var output = PacketBatch(capacity: 8)
        /// Goes last: the others hold its packets.
        private let pool = PacketPool(slotCount: 64)

        init(to url: ControlURL) throws {
            let arguments = try StageArguments(
                descriptor: TreeSendStage.descriptor, texts: [("coordinator", "\(url)"), ("pass", "false")])
            let context = StageContext(pool: pool, random: PRNG(seed: 1), now: MonotonicClock.now)
            stage = StageBox(try TreeSendStage(arguments: arguments), context: context)
            try stage.start()
            for number in 1...4 {
                guard var packet = pool.allocate() else { continue }
                packet.append(byteCount: 200) { $0.storeBytes(of: 0x80, as: UInt8.self) }
                packet.info.extendedSequence = Int64(number)
                packet.info.ssrc = 0x1234_5670
                packet.info.headerByteCount = 12
                packet.info.flags = .hasSequence
                input.append(packet)
            }
        }

        var waitingCount: Int { input.count }

        func turn() throws {
            stage.context.now = MonotonicClock.now
            stage.context.isReadable = true
            try stage.process(&input, into: &output)
        }

        func stop() throws -> Bool {
            stage.context.isStopping = true
            try turn()
            return try stage.finish(into: &output)
        }
    }

    private let scratch: Scratch

    init() throws { scratch = try Scratch() }

    private func coordinator(port: Int = 0) throws -> CoordinatorService {
        var options = CoordinatorOptions()
        options.listen = "127.0.0.1:\(port)"
        options.stateDirectory = scratch.path
        return try CoordinatorService.start(options)
    }

    @Test func `nothing is sent before the coordinator has let the source in`() throws {
        let former = try coordinator()
        let port = former.port
        let source = try Source(to: former.sourceURL(name: "show"))
        former.stop()
        for _ in 0..<20 { try source.turn() }
        #expect(source.waitingCount == 4)
        let service = try coordinator(port: port)
        try wait {
            try source.turn()
            return source.waitingCount == 0
        }
        // The coordinator publishes its counts after it has answered.
        try wait { service.memberCount(name: "show") == 1 }
        service.stop()
    }

    @Test func `a source that was never let in stops at once, and says that nothing was sent`() throws {
        let service = try coordinator()
        let source = try Source(to: service.sourceURL(name: "show"))
        service.stop()
        try source.turn()
        #expect(throws: StageError.self) { try source.stop() }
        #expect(source.waitingCount == 0)
    }
}
