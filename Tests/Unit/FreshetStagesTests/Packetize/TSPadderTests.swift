import FreshetCore
import FreshetStages
import FreshetWire
import Testing

@Suite struct TSPadderTests {
    private static let interval: Int64 = 27_000_000 / 25

    /// A stream with a PCR every 40 ms, each followed by `counts` packets, a fifth of them null packets if `hasNulls`.
    private func stream(_ counts: [Int], origin: Int64 = 0, hasNulls: Bool = false) -> [UInt8] {
        var made = MadeStream(seed: 7)
        for (index, count) in (counts + [0]).enumerated() {
            made.reference(pid: 256, ticks: origin + Int64(index) * TSPadderTests.interval)
            for number in 0..<count {
                if hasNulls, number % 5 == 0 { made.null() } else { made.payload(pid: 256) }
            }
        }
        return made.bytes
    }

    /// Pads `bytes`, cut at random, through a small output.
    private func pad(_ bytes: [UInt8], to bitRate: Int) -> (out: Packetized, notices: [String]) {
        var padder = TSPadder(bitRate: bitRate)
        var packetizer = TSPacketizer(.init())
        var context = StageContext(pool: PacketPool(slotCount: 4096), random: PRNG(seed: 1))
        var input = PacketBatch(capacity: 1)
        var output = PacketBatch(capacity: 3)
        var (result, offset, isDone) = (Packetized(), 0, false)
        for _ in 0..<1_000_000 where !isDone {
            if input.isEmpty, offset < bytes.count, var packet = context.allocate() {
                let end = min(bytes.count, offset + 1 + Int(context.random.below(1316)))
                packet.append(bytes.span.bytes.extracting(offset..<end))
                input.append(packet)
                offset = end
            }
            if input.isEmpty {
                isDone =
                    padder.finish(through: &packetizer, into: &output, context: &context)
                    && packetizer.finish(into: &output, context: &context)
            } else {
                padder.process(&input, through: &packetizer, into: &output, context: &context)
            }
            while let packet = output.popFirst() { result.add(packet) }
        }
        #expect(isDone)
        var notices: [String] = []
        while let event = context.events.popFirst() {
            if case .notice(let text) = event { notices.append(text) }
        }
        return (result, notices)
    }

    @Test(arguments: [(Delivery.stored, 20, false), (.stored, 400, true), (.realTime, 20, true)])
    func `a pause in a file is not taken for a missing PCR`(delivery: Delivery, count: Int, timesOut: Bool) {
        var padder = TSPadder(bitRate: 2_000_000)
        var packetizer = TSPacketizer(.init())
        var context = StageContext(pool: PacketPool(slotCount: 4096), random: PRNG(seed: 1))
        var input = PacketBatch(capacity: 1)
        var output = PacketBatch(capacity: 64)
        // The last PCR does not come.
        let bytes = Array(stream([1, 1, count]).dropLast(188))
        for offset in stride(from: 0, to: bytes.count, by: 188) {
            guard var packet = context.allocate() else { break }
            packet.append(bytes.span.bytes.extracting(offset..<offset + 188))
            packet.info.flags.delivery = delivery
            input.append(packet)
            padder.process(&input, through: &packetizer, into: &output, context: &context)
            output.removeAll()
        }
        let deadline = padder.nextDeadline
        #expect((deadline != nil) == timesOut)
        // The packetizer must not hold packets when their pool ends.
        while !packetizer.finish(into: &output, context: &context) { output.removeAll() }
        output.removeAll()
    }

    private func references(_ bytes: [UInt8]) -> [(position: Int64, value: Int64)] {
        stride(from: 0, to: bytes.count, by: 188).compactMap { offset in
            let packet = TSPacket(parsing: bytes.span.bytes, at: offset)
            return packet?.flags.contains(.hasClockReference) == true
                ? (Int64(offset), packet?.clockReference ?? 0) : nil
        }
    }

    /// The packets other than null packets, with their PCRs cleared.
    private func content(_ bytes: [UInt8]) -> [UInt8] {
        var bytes = bytes
        for (position, _) in references(bytes) {
            for index in 6..<12 { bytes[Int(position) + index] = 0 }
        }
        return stride(from: 0, to: bytes.count, by: 188).map { bytes[$0..<min(bytes.count, $0 + 188)] }
            .filter { !$0.starts(with: [0x47, 0x1F, 0xFF]) }.flatMap { $0 }
    }

    /// The largest distance, in ticks, of a PCR from the time that its position has at `bitRate`.
    private func inaccuracy(_ references: some Collection<(position: Int64, value: Int64)>, _ bitRate: Int)
        -> Int64
    {
        guard let first = references.first else { return .max }
        return references.map {
            let expected = MadeStream.ticks($0.position - first.position, at: Int64(bitRate))
            return abs(ClockReference.step(from: first.value, to: $0.value) - expected)
        }.max() ?? .max
    }

    @Test(arguments: [1_000_003, 2_000_000, 19_392_658], [0, ClockReference.modulus - 10 * interval])
    func `the rate is constant and every PCR exact, through bursts and a wrap`(bitRate: Int, origin: Int64) {
        let input = stream((0..<40).map { $0 % 12 == 3 ? 120 : $0 % 7 }, origin: origin)
        let (out, notices) = pad(input, to: bitRate)
        #expect(notices.isEmpty && content(out.bytes) == content(input))
        #expect(inaccuracy(references(out.bytes), bitRate) <= 1)
        for (before, after) in zip(references(input), references(out.bytes)) {
            #expect((-1...27_000_000 / 2).contains(ClockReference.step(from: before.value, to: after.value)))
        }
    }

    @Test func `a padded stream is padded again to a lower rate`() {
        // 1.92 Mbit/s, of which 1.54 are content.
        let input = stream(Array(repeating: 50, count: 100), hasNulls: true)
        let (out, notices) = pad(input, to: 1_600_000)
        #expect(notices.isEmpty && content(out.bytes) == content(input) && out.bytes.count < input.count)
        #expect(inaccuracy(references(out.bytes), 1_600_000) <= 1)
    }

    @Test(arguments: [1, 100_000, 1_000_000])
    func `a stream that is too fast is reported once, loses nothing and keeps its time`(bitRate: Int) {
        let input = stream(Array(repeating: 50, count: 100))
        let (out, notices) = pad(input, to: bitRate)
        #expect(notices.count == 1 && notices.allSatisfy { $0.contains("faster") })
        #expect(content(out.bytes) == content(input))
        let (before, after) = (references(input).map(\.value), references(out.bytes).map(\.value))
        #expect(zip(after, after.dropFirst()).allSatisfy { $0 < $1 })
        #expect(zip(before, after).allSatisfy { (0...27_000_000 * 52 / 100).contains($1 - $0) })
    }

    @Test func `a burst is not delayed past the decoding time of its frames`() {
        var made = MadeStream(seed: 2)
        for index in 0..<Int64(20) {
            made.reference(pid: 256, ticks: index * TSPadderTests.interval)
            made.unit(pid: 256, streamID: 0xE0, pts: index * 3600 + 9000)
            for _ in 0..<(index == 5 ? 300 : 3) { made.payload(pid: 256) }
        }
        let (out, notices) = pad(made.bytes, to: 2_000_000)
        #expect(notices.count == 1 && content(out.bytes) == content(made.bytes))
        #expect(
            zip(references(made.bytes), references(out.bytes)).allSatisfy {
                $1.value - $0.value < 27_000 * 60
            })
    }

    @Test func `a clock jump is not filled, and the PCRs behind it are exact`() {
        let counts = Array(repeating: 5, count: 25)
        let input = stream(counts) + stream(counts, origin: 3600 * 27_000_000)
        let out = pad(input, to: 1_000_000).out.bytes
        #expect((250_000..<256_000).contains(out.count) && content(out) == content(input))
        #expect(inaccuracy(references(out).dropFirst(26), 1_000_000) <= 1)
    }

    @Test func `a stream without a clock passes unchanged, with a last packet cut short`() {
        var made = MadeStream(seed: 3)
        for _ in 0..<15_000 { made.payload(pid: 256) }
        let input = Array(made.bytes.dropLast(50))
        let (out, notices) = pad(input, to: 8_000_000)
        #expect(out.bytes == input && notices.first?.contains("not padded") == true)
    }
}
