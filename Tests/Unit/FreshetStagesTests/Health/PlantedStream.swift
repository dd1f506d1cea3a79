import FreshetCore
import FreshetWire

@testable import FreshetStages

/// A stream at a constant rate, with a packet each millisecond: video with a PCR every 40 ms, audio, subtitles that
/// never come, tables every 100 ms, and null packets.
struct PlantedStream {
    static let (map, video, audio, services): (UInt16, UInt16, UInt16, UInt16) = (0x20, 0x100, 0x101, 0x11)
    /// What is sent in each millisecond; `nil` is lost.
    var packets: [[UInt8]?] = []
    private static let null: [UInt8] = [0x47, 0x1F, 0xFF, 0x10] + repeatElement(0xFF, count: 184)
    private var counters: [UInt16: UInt8] = [:]

    /// `omits` says which PIDs the muxer leaves out at a time, and `clock` what it writes as the PCR.
    init(
        milliseconds: Int = 12_000, videoDescriptors: [UInt8] = [], audioDescriptors: [UInt8] = [],
        omits: (UInt16, Int) -> Bool = { _, _ in false }, clock: (Int) -> Int64? = { Int64($0) * 27_000 },
        hasTimestamp: (Int) -> Bool = { _ in true }
    ) {
        var map: [UInt8] = [0xE1, 0, 0xF0, 0]
        map += [0x1B, 0xE1, 0, 0xF0, UInt8(videoDescriptors.count)] + videoDescriptors
        map += [0x0F, 0xE1, 1, 0xF0, UInt8(audioDescriptors.count)] + audioDescriptors
        map += [6, 0xE1, 2, 0xF0, 0]
        let long = Self.section(0x42, [UInt8](repeating: 7, count: 250))
        for time in 0..<milliseconds {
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

    /// The stream whose video has only packets with a PCR and no payload from `start` on.
    func withoutPictures(from start: Int) -> PlantedStream {
        with { packets in
            for time in start..<packets.count where (11...14).contains(time % 40) {
                packets[time] = Self.null
            }
            for time in stride(from: start, to: packets.count, by: 40) {
                packets[time]?.replaceSubrange(1...4, with: [0x01, 0, 0x20, 183])
            }
        }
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
        return monitor.counts.raised
    }
}

extension HealthCounts {
    /// The counts that are not 0.
    var raised: [HealthIndicator: Int] {
        Dictionary(uniqueKeysWithValues: HealthIndicator.allCases.map { ($0, self[$0]) }).filter { $1 > 0 }
    }
}
