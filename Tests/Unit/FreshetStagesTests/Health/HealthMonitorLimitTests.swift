import FreshetCore
import FreshetWire
import Testing

@testable import FreshetStages

/// Each indicator, with faults from just over its limit to a thousand times that.
@Suite struct HealthMonitorLimitTests {
    private static let factors = [1.25, 3, 10, 100, 1000]
    private static let clean = PlantedStream()
    private let clean = HealthMonitorLimitTests.clean

    /// The indicators of a stream in which the 200 ms of `fault` repeat for `milliseconds`.
    private func indicators(of fault: PlantedStream, lasting milliseconds: Int) -> [HealthIndicator: Int] {
        var monitor = HealthMonitor()
        let sent = [clean, fault].map { stream in
            stream.packets.prefix(200).map { $0.flatMap { $0[1] == 0x1F ? nil : $0 } }
        }
        var counters = [UInt8](repeating: 0, count: 8192)
        let slots = (0..<200).filter {
            sent[0][$0] != nil && !(11...14).contains($0 % 40) && !(3...4).contains($0 % 100)
        }
        for start in stride(from: 0, to: milliseconds + 2000, by: 200) {
            for slot in slots {
                let time = start + slot
                guard var packet = sent[time >= 1000 && time < 1000 + milliseconds ? 1 : 0][slot] else {
                    continue
                }
                let pid = Int(TSPacket.pid(of: packet.span.bytes))
                counters[pid] &+= 1
                packet[3] = packet[3] & 0xF0 | counters[pid] & 15
                if packet[3] & 0x20 != 0 {
                    var span = packet.mutableSpan
                    var raw = span.mutableBytes
                    ClockReference.write(Int64(time) * 27_000, into: &raw, at: 6)
                }
                monitor.take(packet.span.bytes, arrival: .zero + .milliseconds(Int64(time)))
            }
        }
        return monitor.counts.raised
    }

    @Test(arguments: factors)
    func `what must recur is missed, and counts for as long as it is`(factor: Double) {
        let faults: [(HealthIndicator, Double, PlantedStream)] = [
            (.pat, 500, PlantedStream(milliseconds: 200, omits: { pid, _ in pid == 0 })),
            (.pmt, 500, PlantedStream(milliseconds: 200, omits: { pid, _ in pid == PlantedStream.map })),
            (.pid, 5000, PlantedStream(milliseconds: 200, omits: { pid, _ in pid == PlantedStream.audio })),
            (.pcrRepetition, 100, PlantedStream(milliseconds: 200, clock: { _ in nil })),
            (.pts, 700, PlantedStream(milliseconds: 200, hasTimestamp: { _ in false })),
        ]
        for (indicator, limit, fault) in faults {
            let raised = indicators(of: fault, lasting: Int(limit * factor))
            #expect(Array(raised.keys) == [indicator])
            #expect(raised[indicator, default: 0] >= Int(factor / 25))
        }
    }

    @Test(arguments: factors, [-1.0, 1])
    func `a PCR jumps, or is inaccurate once or all the time`(factor: Double, sign: Double) {
        func indicators(_ offset: (Int) -> Double) -> [HealthIndicator] {
            Array(
                PlantedStream(
                    milliseconds: 4000, clock: { Int64($0) * 27_000 + Int64(offset($0) * factor * sign) }
                ).errors().keys)
        }
        #expect(indicators { $0 >= 2000 ? 2_700_000 : 0 } == [.pcrDiscontinuity])
        #expect(indicators { $0 == 2000 ? 13.5 : 0 } == [.pcrAccuracy])
        #expect(indicators { $0 % 80 == 0 ? 13.5 : -13.5 } == [.pcrAccuracy])
    }

    @Test(arguments: [1, 2, 15, 100, 1000])
    func `damaged packets count however many there are`(count: Int) {
        let spread = (0..<count).map { 1000 + 10 * $0 }
        #expect(clean.with { for index in spread { $0[index]?[0] = 0 } }.errors()[.syncByte] == count)
        #expect(
            clean.with { for index in 1000..<1000 + 2 * count { $0[index]?[0] = 0 } }.errors()[.syncLoss] == 1
        )
        #expect(clean.with { for index in spread { $0[index]?[1] |= 0x80 } }.errors()[.transport] == count)
        let sections = (1000..<35_000).filter { (1...3).contains($0 % 100) }.prefix(count)
        #expect(
            PlantedStream(milliseconds: 35_000).with { for index in sections { $0[index]?[12] ^= 1 } }
                .errors() == [.crc: count])
        let video = (1000..<12_000).filter { $0 % 40 == 0 || (11...14).contains($0 % 40) }
        let lossy = clean.with { packets in
            for index in video { packets[index]?[187] = UInt8(truncatingIfNeeded: index) }
            for index in video.prefix(count) { packets[index] = nil }
        }
        #expect(lossy.errors()[.continuity] == 1)
    }

    @Test func `a PCR that is off by milliseconds counts, and a new rate does not`() {
        #expect(
            PlantedStream(clock: { Int64($0) * 27_000 + ($0 == 4000 ? 500_000 : 0) }).errors() == [
                .pcrAccuracy: 1
            ])
        #expect(
            PlantedStream(clock: { Int64($0) * 27_000 - Int64(max(0, $0 - 4010)) * 9000 }).errors() == [:])
    }

    @Test func `packets with only a PCR do not hide a dead video`() {
        #expect(clean.withoutPictures(from: 4000).errors()[.pts, default: 0] >= 10)
    }

    @Test func `steady damage hides no other fault`() {
        let stream = PlantedStream(
            omits: { ($0 == 0 || $0 == PlantedStream.audio) && $1 > 2000 },
            clock: { Int64($0 + ($0 >= 4000 ? 9000 : 0)) * 27_000 })
        let damaged = stream.with {
            for index in stride(from: 30, to: 12_000, by: 40) { $0[index]?[1] |= 0x80 }
        }
        #expect(Set(damaged.errors().keys) == [.transport, .pat, .pid, .pcrDiscontinuity])
    }

    @Test func `a PCR that stands still counts, and stops no other check`() {
        let stream = PlantedStream(omits: { $0 == 0 && $1 > 3000 }, clock: { Int64(min($0, 2000)) * 27_000 })
        #expect(Set(stream.errors().keys) == [.pcrRepetition, .pat])
    }

    @Test(arguments: [400, 3000]) func `a pause of the video is no low frame rate`(milliseconds: Int) {
        let stream = PlantedStream(omits: {
            $0 == PlantedStream.video && (4000..<4000 + milliseconds).contains($1)
        })
        #expect(stream.errors()[.pcrRepetition] == 1)
    }

    @Test(arguments: 0...3 as ClosedRange<UInt8>) func `audio of a type above 0 may pause`(type: UInt8) {
        let stream = PlantedStream(
            audioDescriptors: [0x0A, 4] + "eng".utf8 + [type],
            omits: { $0 == PlantedStream.audio && $1 > 1000 && $1 / 100 != 30 })
        #expect(stream.errors() == (type == 0 ? [.pts: 1, .pid: 1] : [:]))
    }

    @Test func `still pictures need no PTS`() {
        #expect(
            PlantedStream(videoDescriptors: [0x28, 4, 66, 0, 30, 0xBF]).withoutPictures(from: 4000).errors()
                == [:])
    }
}
