import FreshetCore
import FreshetWire
import Testing

@testable import FreshetMedia

@Suite struct StreamCutterTests {
    let clips: Clips

    init() throws { clips = try Clips() }

    private func pid(_ stream: [UInt8], at place: Int) -> UInt16 {
        UInt16(stream[place + 1] & 0x1F) << 8 | UInt16(stream[place + 2])
    }

    /// Where parts of a second begin in `stream`, and the tables that each is given.
    private func cuts(_ stream: [UInt8]) -> [(place: Int, tables: [UInt8])] {
        var cutter = StreamCutter(lengthMicroseconds: 1_000_000)
        var found: [(place: Int, tables: [UInt8])] = []
        stream.withUnsafeBytes { raw in
            for place in stride(from: 0, to: raw.count, by: 188) {
                let packet = UnsafeRawBufferPointer(rebasing: raw[place..<place + 188])
                if cutter.cutsBefore(packet) { found.append((place, cutter.tables)) }
            }
        }
        return found
    }

    @Test func `a stream whose program map takes several packets is cut, and each part is given all of it`()
        throws
    {
        let stream = try Clips.read(try clips.makeWide("a.ts"))
        let cuts = cuts(stream)
        // Keyframes are 0.48 s apart.
        #expect(cuts.count == 2)
        for cut in cuts {
            let places = stride(from: 0, to: cut.place, by: 188).filter {
                [TSPacket.programAssociationPID, 0x1000].contains(pid(stream, at: $0))
            }
            let tables = places.suffix(3).flatMap { stream[$0..<$0 + 188] }
            #expect(cut.tables == tables)
        }
    }

    /// `stream` without its first elementary stream, which its map calls one of cues (SCTE 35).
    private func withCues(_ stream: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        for place in stride(from: 0, to: stream.count, by: 188) where pid(stream, at: place) != 0x100 {
            var packet = Array(stream[place..<place + 188])
            if pid(stream, at: place) == 0x1000 {
                // Behind the headers of packet, section and map.
                packet[17] = 0x86
                let end = 4 + Int(packet[7])
                let sum = SectionChecksum.of(packet.span.bytes.extracting(5..<end))
                for byte in 0..<4 {
                    packet[end + byte] = UInt8(truncatingIfNeeded: sum >> UInt32(24 - 8 * byte))
                }
            }
            result += packet
        }
        return result
    }

    @Test func `a radio program that names cues first is cut by its audio`() throws {
        let radio = try clips.make("a.ts", "-f lavfi -i sine=r=48000:d=4 -map 0:a -map 0:a -c:a mp2")
        let cuts = cuts(withCues(try Clips.read(radio)))
        #expect(cuts.count == 3)
    }

    /// How many parts of two seconds end in `stream`, which arrives at an even rate in `seconds`.
    private func forcedCutCount(_ stream: [UInt8], seconds: Int64 = 0) -> Int {
        var cutter = StreamCutter(lengthMicroseconds: 2_000_000)
        cutter.alwaysEnds = true
        let packets = TransportEdits.packets(stream)
        return packets.count { packet in
            cutter.noteArrival(after: .microseconds(seconds * 1_000_000 / Int64(packets.count)))
            return packet.withUnsafeBytes { cutter.cutsBefore($0) }
        }
    }

    @Test func `a scrambled stream is cut by its PCR, and one without any clock by its arrival`() throws {
        let stream = try Clips.read(clips.show("a.ts", seconds: 13, size: "64x48"))
        #expect(forcedCutCount(stream, seconds: 13) == 6)
        #expect(forcedCutCount(TransportEdits.scrambled(stream)) == 6)
        #expect(forcedCutCount(TransportEdits.removing([0x100, 0x101], from: stream), seconds: 13) == 6)
    }

    @Test func `video without further keyframes is cut all the same`() throws {
        let clip = try clips.make("a.ts", "-f lavfi -i testsrc2=s=64x48:r=5:d=70 \(Clips.h264) -g 1000")
        #expect(forcedCutCount(try Clips.read(clip)) == 2)
    }
}
