import FreshetCore
import Testing

@testable import FreshetRTMP

/// The bytes of hexadecimal digits, between which there may be spaces.
func hex(_ text: String) -> [UInt8] {
    let digits = text.compactMap(\.hexDigitValue)
    return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
}

@Suite struct ChunkReaderTests {
    /// The messages in `bytes`, which come in pieces of `pieceSize`.
    private func read(_ bytes: [UInt8], pieceSize: Int = 1) throws(RTMPError) -> [RTMPMessage] {
        var (reader, input, messages) = (ChunkReader(), ArraySlice<UInt8>(), [RTMPMessage]())
        for start in stride(from: 0, to: bytes.count, by: pieceSize) {
            input = (Array(input) + bytes[start...].prefix(pieceSize))[...]
            while let message = try reader.next(from: &input) { messages.append(message) }
        }
        return messages
    }

    private func filler(_ count: Int) -> [UInt8] { (0..<count).map { UInt8(truncatingIfNeeded: $0) } }

    @Test func `the two examples of the specification are read`() throws {
        let body = filler(32)
        let audio = [
            hex("03 0003E8 000020 08 39300000"), body, hex("83 000014"), body, [0xC3], body, [0xC3], body,
        ]
        #expect(
            try read(Array(audio.joined()))
                == [1000, 1020, 1040, 1060].map {
                    RTMPMessage(kind: .audio, timestamp: $0, streamID: 12345, payload: body[...])
                })
        let picture = filler(307)
        let video = [
            hex("04 0003E8 000133 09 3A300000")[...], picture[..<128], [0xC4], picture[128..<256], [0xC4],
            picture[256...],
        ]
        let message = RTMPMessage(kind: .video, timestamp: 1000, streamID: 12346, payload: picture[...])
        #expect(try read(Array(video.joined())) == [message])
        var written: [UInt8] = []
        message.write(chunkStream: 4, chunkSize: 128, into: &written)
        #expect(written == Array(video.joined()))
    }

    @Test(arguments: ["C4 01000000", "C4"])
    func `later chunks may repeat an extended timestamp or leave it out`(header: String) throws {
        let body = filler(200)
        let bytes = [
            hex("04 FFFFFF 0000C8 09 01000000 01000000")[...], body[..<128], hex(header)[...], body[128...],
        ]
        let messages = try read(Array(bytes.joined()) + hex("44 000028 000001 09 AA"))
        #expect(messages.map(\.timestamp) == [0x100_0000, 0x100_0028])
        #expect(messages.map(\.payload) == [body[...], [0xAA]])
    }

    @Test func `timestamps wrap, and chunk streams have three forms of number`() throws {
        let messages = try read(hex("00 05 FFFFFF 000001 08 01000000 FFFFFFF0 AA  81 0500 000020 BB"))
        #expect(messages.map(\.timestamp) == [0xFFFF_FFF0, 0x10])
    }

    @Test func `chunks interleave, their size changes, and an aborted message is forgotten`() throws {
        let messages = try read(
            hex(
                "02 000000 000004 01 00000000 00000004  04 000001 000006 09 01000000 01020304"
                    + "05 000002 000006 08 01000000 0A0B0C0D  C4 0506  02 000000 000004 02 00000000 00000005"
                    + "05 000003 000001 08 01000000 0E"))
        #expect(messages.map(\.kind) == [.setChunkSize, .video, .abort, .audio])
        #expect(messages[1].payload == [1, 2, 3, 4, 5, 6] && messages[3].payload == [0x0E])
    }

    @Test(arguments: 0..<20)
    func `what is written is read, however it is cut`(seed: UInt64) throws {
        var random = PRNG(seed: seed)
        let size = 1 + Int(random.below(250))
        var messages = [RTMPMessage(kind: .setChunkSize, payload: [0, 0, 0, UInt8(size)])]
        var bytes: [UInt8] = []
        messages[0].write(chunkStream: 2, chunkSize: 128, into: &bytes)
        for _ in 0..<20 {
            let time = UInt32(truncatingIfNeeded: random.next()) >> random.below(16)
            let message = RTMPMessage(
                kind: .video, timestamp: time, streamID: 1, payload: filler(Int(random.below(600)))[...])
            message.write(chunkStream: 3 + UInt8(random.below(60)), chunkSize: size, into: &bytes)
            messages.append(message)
        }
        #expect(try read(bytes, pieceSize: 1 + Int(random.below(400))) == messages)
    }

    @Test(arguments: [
        ("C3", "without a message header"), ("02 000000 000004 01 00000000 00000000", "chunk size of 0"),
        ("02 000000 000001 01 00000000 00", "cut short"),
        ("02 000000 000004 01 00000000 00000001  04 000000 000002 09 01000000 AA  44", "inside another"),
    ])
    func `damage is an error`(bytes: String, expected: String) {
        let error = #expect(throws: RTMPError.self) { try read(hex(bytes)) }
        #expect(error?.message.contains(expected) == true)
    }

    @Test func `chunk streams and unfinished messages are limited`() {
        var streams: [UInt8] = []
        for id in 0...UInt8(ChunkReader.streamLimit) {
            streams += [0, id] + hex("000000 000000 08 01000000")
        }
        #expect(throws: RTMPError("it uses more than 64 chunk streams")) { try read(streams) }
        var large = hex("02 000000 000004 01 00000000 00B00000")
        for id: UInt8 in [4, 5] {
            large += [id] + hex("000000 FFFFFF 09 01000000")
            large += [UInt8](repeating: 0, count: 0xB0_0000)
        }
        #expect(throws: RTMPError("it sent more than 20 MiB of unfinished messages")) {
            try read(large, pieceSize: 1 << 20)
        }
    }
}
