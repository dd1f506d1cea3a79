import FreshetCore
import FreshetWire
import Synchronization

@testable import FreshetMedia

/// Plays a stream through a shared reader to its outputs, as the reader's thread does.
final class LiveBench {
    private final class Notices: Sendable { let texts = Mutex<[String]>([]) }

    let ring: FrameRing
    var outputs: [LiveOutput] = []
    private let reader: LiveFrameReader
    private let reported = Notices()

    init(byteLimit: Int = 32 << 20) throws {
        ring = FrameRing(byteLimit: byteLimit) { [reported] text in
            reported.texts.withLock { $0.append(text) }
        }
        reader = try LiveFrameReader(into: ring)
    }

    /// The reader's notices.
    var notices: [String] { reported.texts.withLock { $0 } }

    /// Plays `stream` one packet at a time, each of which `willRead` sees first.
    func play(_ stream: [UInt8], willRead: (ArraySlice<UInt8>) -> Void = { _ in }) throws {
        for start in stride(from: 0, to: stream.count, by: 188) {
            let packet = stream[start...].prefix(188)
            willRead(packet)
            try packet.withUnsafeBytes { try reader.append($0) }
            try write()
        }
    }

    /// Tells the outputs that the stream has stalled.
    func stall() throws {
        try reader.flush()
        try write()
    }

    func finish() throws {
        try reader.finish()
        try write()
    }

    /// Adds an output that passes each frame to `body`.
    func watch(_ body: @escaping (TrackFrame) -> Void) {
        var tracks: [MediaTrack] = []
        let writer = ClosureWriter { event in
            if case .format(let format) = event { tracks = format.tracks }
            if case .frame(let sample) = event {
                body(TrackFrame(sample: sample, stream: sample.track, track: tracks[sample.track]))
            }
        }
        outputs.append(LiveOutput(of: ring, into: writer))
    }

    private func write() throws {
        try outputs.removeAll { output in
            var progress = LiveOutput.Progress.written
            while progress == .written { progress = try output.writeNext() }
            return progress == .ended
        }
    }
}

/// Edits MPEG-TS as FFmpeg writes it.
enum TransportEdits {
    static func packets(_ stream: [UInt8]) -> [[UInt8]] {
        stride(from: 0, to: stream.count, by: 188).map { Array(stream[$0..<$0 + 188]) }
    }

    static func pid(_ packet: [UInt8]) -> UInt16 { TSPacket.pid(of: packet.span.bytes) }

    /// `stream` with `change` applied to each PMT section, without its checksum.
    static func changingMap(of stream: [UInt8], _ change: (inout [UInt8]) -> Void) -> [UInt8] {
        packets(stream).flatMap { packet -> [UInt8] in
            guard pid(packet) == 0x1000 else { return packet }
            var section = Array(packet[5..<4 + Int(packet[7])])
            change(&section)
            section[2] = UInt8(section.count + 1)
            let checksum = SectionChecksum.of(section.span.bytes)
            section.append(bigEndian: checksum)
            return padded(packet[..<5] + section)
        }
    }

    /// `stream` with a further stream in its PMT, which has one PES packet after every tenth PMT.
    static func adding(type: UInt8, descriptors: [UInt8], to stream: [UInt8]) -> [UInt8] {
        var count = 0
        let listed = changingMap(of: stream) {
            $0 += [type, 0xE1, 0x50, 0xF0, UInt8(descriptors.count)] + descriptors
        }
        return packets(listed).flatMap { packet -> [UInt8] in
            guard pid(packet) == 0x1000 else { return packet }
            defer { count += 1 }
            let header: [UInt8] = [0x47, 0x41, 0x50, 0x10 | UInt8(count / 10 % 16)]
            let data = padded(header + [0, 0, 1, 0xBD, 0, 178, 0x80, 0x80, 5, 0x27, 0, 1, 0, 1])
            return count % 10 == 0 ? packet + data : packet
        }
    }

    /// `stream` as it is without its key: only the tables can be read. libavformat numbers the streams from PID 0x100 on.
    static func scrambled(_ stream: [UInt8], pids: ClosedRange<UInt16> = 0x100...0x1FF) -> [UInt8] {
        var random = PRNG(seed: 3)
        return packets(stream).flatMap { packet -> [UInt8] in
            guard pids.contains(pid(packet)), let header = TSPacket(parsing: packet.span.bytes) else {
                return packet
            }
            var bytes = packet
            bytes[3] |= 0x80
            for offset in header.payloadOffset..<188 {
                bytes[offset] = UInt8(truncatingIfNeeded: random.next())
            }
            return bytes
        }
    }

    /// `stream` without `pids` in `range` of its length, which is 0 to 1.
    static func removing(_ pids: Set<UInt16>, from stream: [UInt8], in range: Range<Double> = 0..<1)
        -> [UInt8]
    {
        packets(stream).enumerated().flatMap { index, packet in
            pids.contains(pid(packet)) && range.contains(Double(index * 188) / Double(stream.count))
                ? [] : packet
        }
    }

    /// `stream` with `change` applied to the PES packet of `number` on `pid`: to its first TS packet, and where it begins.
    static func changingUnit(
        _ number: Int, on pid: UInt16, of stream: [UInt8], _ change: (inout [UInt8], Int) -> Void
    ) -> [UInt8] {
        var count = 0
        return packets(stream).flatMap { packet -> [UInt8] in
            guard let header = TSPacket(parsing: packet.span.bytes), header.pid == pid,
                header.flags.contains(.startsUnit)
            else { return packet }
            var bytes = packet
            if count == number { change(&bytes, header.payloadOffset) }
            count += 1
            return bytes
        }
    }

    /// `stream` with stuffing in the middle of the picture of `number`.
    static func stuffingPicture(_ number: Int, of stream: [UInt8]) -> [UInt8] {
        var (count, counter, isDone) = (-1, UInt8(0), false)
        return packets(stream).flatMap { packet -> [UInt8] in
            guard pid(packet) == 0x100 else { return packet }
            if packet[1] & 0x40 != 0 { count += 1 }
            var parts = [packet]
            if count >= number, !isDone, packet[1] & 0x40 == 0, packet[3] & 0x30 == 0x10 {
                let header: [UInt8] = packet[..<3] + [0x30, 91, 0] + repeatElement(0xFF, count: 90)
                (parts, isDone) = ([header + packet[4..<96], header + packet[96...]], true)
            }
            return parts.flatMap { part -> [UInt8] in
                counter &+= part[3] >> 4 & 1
                return part[..<3] + [part[3] & 0xF0 | counter & 15] + part[4...]
            }
        }
    }

    private static func padded(_ packet: [UInt8]) -> [UInt8] {
        packet + repeatElement(0xFF, count: 188 - packet.count)
    }
}
