import FreshetCore
import FreshetWire
import Testing

@testable import FreshetStages

/// Twelve seconds at a constant rate, with a packet each millisecond: video with a PCR every 40 ms, audio, subtitles that
/// never come, tables every 100 ms, and null packets.
private struct PlantedStream {
    static let (map, video, audio, services): (UInt16, UInt16, UInt16, UInt16) = (0x20, 0x100, 0x101, 0x11)
    /// What is sent in each millisecond; `nil` is lost.
    var packets: [[UInt8]?] = []
    private static let null: [UInt8] = [0x47, 0x1F, 0xFF, 0x10] + repeatElement(0xFF, count: 184)
    private var counters: [UInt16: UInt8] = [:]

    /// `omits` says which PIDs the muxer leaves out at a time, and `clock` what it writes as the PCR.
    init(
        omits: (UInt16, Int) -> Bool = { _, _ in false }, clock: (Int) -> Int64? = { Int64($0) * 27_000 },
        hasTimestamp: (Int) -> Bool = { _ in true }
    ) {
        let map: [UInt8] = [
            0xE1, 0, 0xF0, 0, 0x1B, 0xE1, 0, 0xF0, 0, 0x0F, 0xE1, 1, 0xF0, 0, 6, 0xE1, 2, 0xF0, 0,
        ]
        let long = Self.section(0x42, [UInt8](repeating: 7, count: 250))
        for time in 0..<12_000 {
            let (pid, starts, payload): (UInt16, Bool, [UInt8]) =
                switch (time % 100, time % 40) {
                case (1, _): (0, true, Self.section(0, [0, 1, 0xE0, 0x20]))
                case (2, _): (Self.map, true, Self.section(2, map))
                case (3, _): (Self.services, true, Array(long.prefix(184)))
                case (4, _): (Self.services, false, Array(long.dropFirst(184)))
                case (_, 0): (Self.video, true, Self.frame(0xE0, at: time))
                case (_, 10): (Self.audio, true, Self.frame(0xC0, at: hasTimestamp(time) ? time : nil))
                case (_, 11...14): (Self.video, false, [])
                default: (TSPacket.nullPID, false, [])
                }
            let isSent = !omits(pid, time)
            let reference = isSent && time % 40 == 0 ? clock(time) : nil
            append(isSent ? pid : TSPacket.nullPID, starts: starts, reference: reference, payload)
        }
    }

    static func section(_ table: UInt8, _ body: [UInt8]) -> [UInt8] {
        var section = [table]
        section.append(bigEndian: 0xB000 | UInt16(body.count + 9))
        section += [0, 1, 0xC1, 0, 0] + body
        let checksum = SectionChecksum.of(section.span.bytes)
        section.append(bigEndian: checksum)
        return [0] + section
    }

    private static func frame(_ stream: UInt8, at time: Int?) -> [UInt8] {
        var bytes: [UInt8] = [0, 0, 1, stream, 0, 0, 0x80, time == nil ? 0 : 0x80, 5, 0, 0, 0, 0, 0]
        var span = bytes.mutableSpan
        var raw = span.mutableBytes
        PESHeader.writeTime(Int64(time ?? 0) * 90, mark: 2, into: &raw, at: 9)
        return bytes
    }

    private mutating func append(_ pid: UInt16, starts: Bool, reference: Int64?, _ payload: [UInt8]) {
        guard pid != TSPacket.nullPID else { return packets.append(Self.null) }
        counters[pid, default: 0] &+= 1
        var bytes: [UInt8] = [0x47]
        bytes.append(bigEndian: pid | (starts ? 0x4000 : 0))
        bytes.append(0x10 | counters[pid, default: 0] & 15)
        if let reference {
            bytes[3] |= 0x20
            bytes += [7, 0x10, 0, 0, 0, 0, 0, 0]
            var span = bytes.mutableSpan
            var raw = span.mutableBytes
            ClockReference.write(reference, into: &raw, at: 6)
        }
        packets.append(bytes + payload + Self.null.suffix(188 - bytes.count - payload.count))
    }

    /// The stream with `change` made to it.
    func with(_ change: (inout [[UInt8]?]) -> Void) -> PlantedStream {
        var copy = self
        change(&copy.packets)
        return copy
    }

    func run(_ monitor: inout HealthMonitor, arrival: (Int) -> Int = { $0 }) {
        for case (let time, let packet?) in packets.enumerated() {
            monitor.take(packet.span.bytes, arrival: .zero + .milliseconds(Int64(arrival(time))))
        }
    }

    /// The indicators that it raises, with their counts.
    func errors(arrival: (Int) -> Int = { $0 }) -> [HealthIndicator: Int] {
        var monitor = HealthMonitor()
        run(&monitor, arrival: arrival)
        let counts = monitor.counts
        return Dictionary(uniqueKeysWithValues: HealthIndicator.allCases.map { ($0, counts[$0]) }).filter {
            $1 > 0
        }
    }
}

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
