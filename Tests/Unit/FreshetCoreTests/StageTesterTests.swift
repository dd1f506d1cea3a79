import FreshetCore
import Testing

/// Gives each packet after a delay. With `stuck`, it takes none.
private struct Delay: Stage, ~Copyable {
    static let descriptor = StageDescriptor(
        name: "delay", summary: "delays", takes: .bytes, gives: .bytes,
        parameters: [StageParameter("stuck", .flag, default: "false", "")], example: "")

    private var isStuck: Bool
    private var held = PacketBatch(capacity: 64)

    init(arguments: StageArguments) { isStuck = arguments.flag("stuck") }

    var nextDeadline: Instant? { held.isEmpty ? nil : held[0].info.arrival + .seconds(1) }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) {
        if let changed = context.takeChangedArguments() { isStuck = changed.flag("stuck") }
        while !isStuck, let packet = input.popFirst() {
            if packet.isUnique { context.report(.notice("not shared")) }
            context.counters.add(.packetsIn)
            held.append(packet)
        }
    }

    mutating func advance(into output: inout PacketBatch, context: inout StageContext) {
        while !output.isFull, let due = nextDeadline, due <= context.now, let packet = held.popFirst() {
            output.append(packet)
        }
    }

    mutating func finish(into output: inout PacketBatch, context: inout StageContext) -> Bool { held.isEmpty }
}

@Suite struct StageTesterTests {
    @Test func `a stage gets shared packets, its deadlines and its end`() throws {
        let tester = try StageTester(Delay.self)
        let packets = (0..<40).map { [UInt8($0)] }
        #expect(try tester.process(packets) + tester.advance(by: .milliseconds(999)) == [])
        #expect(try tester.process([[99]]) + tester.advance(by: .milliseconds(1)) == packets)
        #expect(try tester.finish() == [[99]])
        #expect(tester.counters[.packetsIn] == 41 && tester.takeEvents().isEmpty)
    }

    @Test func `wrong arguments, a large packet and a stage that takes nothing are errors`() throws {
        #expect(throws: StageError.self) { try StageTester(Delay.self, ["stuk": "true"]) }
        let tester = try StageTester(Delay.self)
        #expect(throws: StageError.self) { try tester.process([Array(repeating: 0, count: 1985)]) }
        try tester.process([[1]])
        try tester.change(to: ["stuck": "true"])
        #expect(throws: StageError.self) { try tester.process([[2]]) }
    }
}
