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

    private static func padded(_ packet: [UInt8]) -> [UInt8] {
        packet + repeatElement(0xFF, count: 188 - packet.count)
    }
}
