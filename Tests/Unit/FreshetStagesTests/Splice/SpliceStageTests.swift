import FreshetCore
import FreshetWire
import Testing

@testable import FreshetStages

/// A receiver's renditions through a `splice` stage. Frame n has the time n × 3600; every fifth is a keyframe.
private final class SpliceBench {
    private let bench: StageBench<SpliceStage>
    private var sequence: Int64 = 0
    private var counters: [UInt16: UInt8] = [:]
    private(set) var sent: [[UInt8]] = []
    private(set) var output: [[UInt8]] = []
    private(set) var epochs: Set<UInt32> = []
    private var epoch: UInt32 = 0
    private var flags = PacketFlags.hasRenditions
    /// What fills the frames, to tell renditions apart.
    private var mark: UInt8 = 1

    init() throws {
        let stage = try SpliceStage(arguments: StageArguments(descriptor: SpliceStage.descriptor, texts: []))
        bench = try StageBench(stage, batch: 2, slotByteCount: 1400)
        bench.sink = { [unowned self] packet, _ in
            let bytes = Array(packet.unsafeBytes)
            output += stride(from: 0, to: bytes.count, by: 188).map { Array(bytes[$0..<$0 + 188]) }
            epochs.insert(packet.info.epoch)
        }
    }

    private func packet(_ pid: UInt16, _ head: [UInt8], starts: Bool, isKeyframe: Bool = false) -> [UInt8] {
        counters[pid, default: mark &* 5] &+= 1
        let control = (isKeyframe ? 0x30 : 0x10) | counters[pid, default: 0] & 15
        let start =
            [0x47, UInt8(pid >> 8) | (starts ? 0x40 : 0), UInt8(pid & 255), control]
            + (isKeyframe ? [1, 0x40] : [])
        return start + head + repeatElement(pid < 0x100 ? 0xFF : mark, count: 188 - start.count - head.count)
    }

    private func table(_ pid: UInt16, _ identifier: UInt8, _ body: [UInt8]) -> [UInt8] {
        var section = [identifier, 0xB0, UInt8(body.count + 9), 0, 1, 0xC1, 0, 0] + body
        let checksum = SectionChecksum.of(section.span.bytes)
        section.append(bigEndian: checksum)
        return packet(pid, [0] + section, starts: true)
    }

    /// Three packets of video and one of audio, behind the tables where it is a keyframe.
    private func packets(of frame: Int) -> [[UInt8]] {
        let ticks = UInt64((frame * 3600 - 18_000) & 0x1_FFFF_FFFF)
        var time = [UInt8(0x21 | ticks >> 29 & 14)]
        time.append(bigEndian: UInt16(truncatingIfNeeded: ticks >> 14) | 1)
        time.append(bigEndian: UInt16(truncatingIfNeeded: ticks << 1) | 1)
        let map: [UInt8] = [0xE1, 0, 0xF0, 0, 0x1B, 0xE1, 0, 0xF0, 0, 0x0F, 0xE1, 1, 0xF0, 0]
        return (frame % 5 == 0 ? [table(0, 0, [0, 1, 0xE0, 0x20]), table(0x20, 2, map)] : []) + [
            packet(
                0x100, [0, 0, 1, 0xE0, 0, 0, 0x80, 0x80, 5] + time, starts: true, isKeyframe: frame % 5 == 0),
            packet(0x100, [], starts: false),
            packet(0x101, [0, 0, 1, 0xC0, 0, 178, 0x80, 0x80, 5] + time, starts: true),
            packet(0x100, [], starts: false),
        ]
    }

    /// Sends `frames`, one transport packet a datagram: of each its first `count`, without those that are `lost`.
    func send(_ frames: Range<Int>, first count: Int = .max, lost: Set<Int> = []) throws {
        for bytes in frames.flatMap({ packets(of: $0).prefix(count).enumerated() }) {
            sequence += 1
            if lost.contains(bytes.offset) { continue }
            sent.append(bytes.element)
            try bench.give(at: bench.context.now + .milliseconds(10)) { packet in
                packet.append(bytes.element.span.bytes)
                (packet.info.extendedSequence, packet.info.epoch, packet.info.flags) = (
                    sequence, epoch, flags
                )
            }
        }
    }

    func change(isSwitch: Bool = true) {
        (epoch, mark, counters) = (epoch + 1, mark + 1, [:])
        flags = isSwitch ? [.hasRenditions, .isSwitched] : .hasRenditions
    }

    /// Ends the stream. Gives each frame of `pid` as its number × 10 plus its rendition.
    func frames(of pid: UInt16 = 0x100) throws -> [Int] {
        try bench.finish()
        return output.compactMap { bytes in
            guard let packet = TSPacket(parsing: bytes.span.bytes), packet.pid == pid,
                packet.flags.contains(.startsUnit),
                let time = PESHeader(parsing: bytes.span.bytes.extracting(packet.payloadOffset..<188))?
                    .presentationTime
            else { return nil }
            return Int((time + 18_000) & (1 << 33 - 1)) / 360 + Int(bytes[187])
        }
    }

    /// True when no counter has a gap, and every video frame has all its packets.
    var isWhole: Bool {
        var checker = ContinuityChecker()
        let packets = output.compactMap { TSPacket(parsing: $0.span.bytes) }
        let video = packets.filter { $0.pid == 0x100 }
        return packets.allSatisfy { checker.check($0) == .inOrder }
            && video.count == 3 * video.count { $0.flags.contains(.startsUnit) }
    }
}

@Suite struct SpliceStageTests {
    @Test func `a stream without loss passes bit for bit`() throws {
        let bench = try SpliceBench()
        try bench.send(0..<12)
        #expect(try bench.frames().count == 12 && bench.output == bench.sent)
    }

    @Test func `a step up at a keyframe loses and repeats nothing, also where the clock wraps`() throws {
        let bench = try SpliceBench()
        try bench.send(0..<5)
        try bench.send(5..<6, first: 5)
        bench.change()
        try bench.send(5..<8)
        for pid: UInt16 in [0x100, 0x101] {
            #expect(try bench.frames(of: pid) == [1, 11, 21, 31, 41, 52, 62, 72])
        }
        #expect(bench.isWhole && bench.epochs == [0])
    }

    @Test func `a rendition that begins at a keyframe that was shown waits for the next`() throws {
        let bench = try SpliceBench()
        try bench.send(5..<8)
        bench.change()
        try bench.send(5..<12)
        #expect(try bench.frames() == [51, 61, 102, 112] && bench.isWhole)
    }

    @Test func `after a loss the video waits for a keyframe, and the audio goes on`() throws {
        let bench = try SpliceBench()
        try bench.send(0..<2)
        try bench.send(2..<3, lost: [1])
        try bench.send(3..<7)
        #expect(try bench.frames() == [1, 11, 51, 61])
        #expect(try bench.frames(of: 0x101).count == 7 && bench.isWhole)
    }

    @Test func `short losses that add up to a turn of the counter are noticed`() throws {
        let bench = try SpliceBench()
        try bench.send(0..<1)
        // Each gap has two datagrams, and 16 packets of video are lost in all.
        try bench.send(1..<2, first: 1)
        for _ in 0..<8 { try bench.send(2..<3, first: 3, lost: [0, 1]) }
        try bench.send(3..<4)
        #expect(try bench.frames() == [1] && bench.isWhole)
    }

    @Test func `a loss of audio leaves the video alone`() throws {
        let bench = try SpliceBench()
        try bench.send(0..<2)
        try bench.send(2..<3, lost: [2])
        try bench.send(3..<4)
        #expect(try bench.frames() == [1, 11, 21, 31])
        #expect(try bench.frames(of: 0x101) == [1, 11, 31] && bench.isWhole)
    }

    @Test func `a step down takes the keyframe that the loss has hit, and no audio twice`() throws {
        let bench = try SpliceBench()
        try bench.send(0..<5)
        try bench.send(5..<6, lost: [3])
        try bench.send(6..<7)
        bench.change()
        try bench.send(5..<8)
        #expect(try bench.frames().suffix(4) == [41, 52, 62, 72])
        #expect(try bench.frames(of: 0x101).suffix(3) == [51, 61, 72])
        #expect(bench.isWhole)
    }

    @Test func `a switch after the source's clock has jumped back does not wait for the old time`() throws {
        let bench = try SpliceBench()
        try bench.send(100..<102)
        try bench.send(0..<5)
        try bench.send(5..<6, first: 3)
        bench.change()
        try bench.send(5..<7)
        #expect(try bench.frames().suffix(3) == [41, 52, 62])
    }

    @Test func `a source that restarts begins its times again, in a new epoch`() throws {
        let bench = try SpliceBench()
        try bench.send(0..<2)
        bench.change(isSwitch: false)
        try bench.send(0..<2)
        #expect(try bench.frames() == [1, 11, 2, 12] && bench.epochs == [0, 1])
    }
}
