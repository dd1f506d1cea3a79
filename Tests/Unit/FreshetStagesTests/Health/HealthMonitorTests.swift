import FreshetCore
import FreshetWire
import Testing

@testable import FreshetStages

@Suite struct HealthMonitorTests {
    private static let clean = PlantedStream()
    private let clean = HealthMonitorTests.clean

    @Test func `a clean stream raises nothing, however it arrives`() {
        #expect(clean.errors() == [:])
        #expect(clean.errors { $0 / 900 * 900 } == [:])
        #expect(clean.errors { $0 + ($0 > 3000 ? 60_000 : 0) } == [:])
        #expect(clean.errors { _ in 0 } == [:])
    }

    @Test func `a variable rate raises nothing`() {
        var random = PRNG(seed: 1)
        let varied = clean.with { packets in
            for index in packets.indices where index % 40 > 20 && index % 100 > 4 && random.below(2) == 0 {
                packets[index] = nil
            }
        }
        #expect(varied.errors() == [:])
    }

    @Test func `a PCR with each of five frames a second raises nothing`() {
        #expect(PlantedStream(omits: { $0 == PlantedStream.video && $1 % 200 >= 40 }).errors() == [:])
    }

    @Test func `the PCR may wrap, and jump where the stream says so`() {
        #expect(PlantedStream(clock: { Int64($0 - 5000) * 27_000 }).errors() == [:])
        let jumping = PlantedStream(clock: { Int64($0 + ($0 >= 4000 ? 9000 : 0)) * 27_000 })
        #expect(jumping.with { $0[4000]?[5] |= 0x80 }.errors() == [:])
    }

    /// A PCR, a PAT, each half of a section, audio, and a null packet.
    @Test(arguments: [4000, 4001, 4003, 4004, 4010, 4020])
    func `a damaged packet raises one indicator, whatever it had`(index: Int) {
        #expect(clean.with { $0[index]?[0] = 0 }.errors() == [.syncByte: 1])
        #expect(clean.with { $0[index]?[1] |= 0x80 }.errors() == [.transport: 1])
        #expect(clean.with { $0[index] = nil }.errors() == (index == 4020 ? [:] : [.continuity: 1]))
    }

    @Test func `a run of bad sync bytes is one loss of sync`() {
        #expect(
            clean.with { for index in [4000, 4001, 4002, 4005, 4008] { $0[index]?[0] = 0 } }.errors() == [
                .syncLoss: 1
            ])
    }

    @Test func `a packet may come twice, but not three times`() {
        #expect(clean.with { $0[4015] = $0[4014] }.errors() == [:])
        #expect(clean.with { ($0[4015], $0[4016]) = ($0[4014], $0[4014]) }.errors() == [.continuity: 1])
    }

    @Test func `an outage raises only continuity errors`() {
        #expect(
            Array(clean.with { for index in 4000..<6100 { $0[index] = nil } }.errors().keys) == [.continuity])
    }

    @Test(arguments: [(UInt16(0), HealthIndicator.pat, 4001), (PlantedStream.map, .pmt, 4002)])
    func `a table that is late, scrambled or damaged`(pid: UInt16, indicator: HealthIndicator, index: Int) {
        #expect(PlantedStream(omits: { $0 == pid && (4000..<4400).contains($1) }).errors() == [:])
        #expect(PlantedStream(omits: { $0 == pid && (4000..<4600).contains($1) }).errors() == [indicator: 1])
        #expect(Array(PlantedStream(omits: { each, _ in each == pid }).errors().keys) == [indicator])
        #expect(clean.with { $0[index]?[3] |= 0x80 }.errors() == [indicator: 1])
        #expect(clean.with { $0[index]?[12] ^= 1 }.errors() == [.crc: 1])
    }

    @Test(arguments: [
        (PlantedStream.video, 0x5A, true), (PlantedStream.video, 0, false),
        (PlantedStream.audio, 0x5A, false),
    ])
    func `a stream is scrambled when its video is, and not by its flags alone`(
        pid: UInt16, key: UInt8, isScrambled: Bool
    ) {
        var monitor = HealthMonitor()
        for case var packet? in clean.packets {
            if UInt16(packet[1] & 0x1F) << 8 | UInt16(packet[2]) == pid {
                packet[3] |= 0x80
                for index in (packet[3] & 0x20 == 0 ? 4 : 5 + Int(packet[4]))..<188 { packet[index] ^= key }
            }
            monitor.take(packet.span.bytes, arrival: .zero)
        }
        #expect(monitor.health.isScrambled == isScrambled)
    }

    @Test func `another table on the PAT's PID`() {
        let other = PlantedStream.section(0x42, [0, 0, 0, 0])
        #expect(
            clean.with { $0[4001]?.replaceSubrange(4..<4 + other.count, with: other) }.errors() == [.pat: 1])
    }

    @Test func `a section over two packets is checked, also for a wrong length`() {
        #expect(clean.with { $0[4004]?[20] ^= 1 }.errors() == [.crc: 1])
        #expect(clean.with { $0[4003]?[6] ^= 8 }.errors() == [.crc: 1])
    }

    @Test(arguments: [PlantedStream.audio, PlantedStream.video])
    func `a stream that is listed and absent`(pid: UInt16) {
        #expect(PlantedStream(omits: { $0 == pid && (2000..<10_000).contains($1) }).errors() == [.pid: 1])
    }

    @Test func `PCRs that are rare, or missing`() {
        #expect(
            PlantedStream(clock: { (4000..<4120).contains($0) ? nil : Int64($0) * 27_000 }).errors() == [
                .pcrRepetition: 1
            ])
        #expect(Array(PlantedStream(clock: { _ in nil }).errors().keys) == [.pcrRepetition])
    }

    @Test(arguments: [-300, 300, 900, 60_000])
    func `a PCR that jumps`(milliseconds: Int) {
        let stream = PlantedStream(clock: { Int64($0 + ($0 >= 4000 ? milliseconds : 0)) * 27_000 })
        #expect(stream.errors() == [.pcrDiscontinuity: 1])
    }

    @Test func `PCRs may be off by 500 ns at a constant rate`() {
        #expect(PlantedStream(clock: { Int64($0) * 27_000 + ($0 % 80 == 0 ? 13 : -13) }).errors() == [:])
        let off = PlantedStream(clock: { Int64($0) * 27_000 + ($0 == 4000 ? 54 : 0) })
        #expect(Array(off.errors().keys) == [.pcrAccuracy])
    }

    @Test(arguments: [200, 4000])
    func `a small step of the PCR does not count against the PCRs after it`(packet: Int) {
        let stream = PlantedStream(clock: { Int64($0) * 27_000 + ($0 >= packet ? 9000 : 0) })
        // At first the rate is not known.
        #expect(stream.errors() == (packet == 200 ? [:] : [.pcrAccuracy: 1]))
    }

    @Test func `PCRs that jitter count as long as they do`() {
        let stream = PlantedStream(clock: { Int64($0) * 27_000 + ($0 % 80 == 0 ? 100 : -100) })
        #expect(stream.errors()[.pcrAccuracy, default: 0] > 100)
    }

    @Test func `frames without a PTS`() {
        #expect(PlantedStream(hasTimestamp: { !(4000..<4600).contains($0) }).errors() == [:])
        #expect(PlantedStream(hasTimestamp: { !(4000..<4900).contains($0) }).errors() == [.pts: 1])
    }

    @Test func `it lists the programs, and begins again for another stream`() {
        var monitor = HealthMonitor()
        clean.with { $0[4000] = nil }.run(&monitor)
        #expect(
            monitor.programs.map(\.number) == [1] && monitor.programs.first?.clockPID == PlantedStream.video)
        #expect(monitor.programs.first?.tracks.map(\.codec) == ["h264", "aac", nil])
        monitor.restart()
        #expect(monitor.programs.isEmpty)
        clean.run(&monitor)
        let counts = monitor.counts
        #expect(HealthIndicator.allCases.map { counts[$0] }.reduce(0, +) == 1)
    }

    @Test func `random damage traps nowhere`() {
        var random = PRNG(seed: 2)
        let damaged = clean.with { packets in
            for index in packets.indices { packets[index]?[Int(random.below(24))] = UInt8(random.below(256)) }
        }
        #expect(damaged.errors()[.continuity, default: 0] > 0)
    }
}
