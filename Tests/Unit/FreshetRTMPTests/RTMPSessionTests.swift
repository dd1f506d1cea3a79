import FreshetCore
import Testing

@testable import FreshetRTMP

/// A client, and the session that it talks to. Every request to publish is accepted.
private struct Client {
    var session: RTMPSession
    var events: [RTMPSession.Event] = []
    /// All that it has sent.
    var sent: [UInt8] = []

    init(level: FLVLevel = .classic) { session = RTMPSession(level: level) }

    mutating func send(_ bytes: [UInt8]) throws(RTMPError) {
        sent += bytes
        session.receive(bytes[...])
        while let event = try session.next() {
            events.append(event)
            if case .publish = event { session.accept() }
        }
    }

    mutating func send(_ kind: RTMPMessage.Kind, at time: UInt32 = 0, _ payload: [UInt8]) throws(RTMPError) {
        var bytes: [UInt8] = []
        RTMPMessage(kind: kind, timestamp: time, streamID: 1, payload: payload[...])
            .write(chunkStream: 4, chunkSize: 128, into: &bytes)
        try send(bytes)
    }

    mutating func connect(kind: RTMPMessage.Kind = .command) throws(RTMPError) {
        try send([3] + [UInt8](repeating: 7, count: 2 * 1536))
        session.reply = []
        try send(
            kind,
            (kind == .command ? [] : [0])
                + amf(.text("connect"), .number(1), AMFValue(["app": .text("show")])))
    }

    mutating func publish(kind: RTMPMessage.Kind = .command) throws(RTMPError) {
        try connect(kind: kind)
        for (number, name) in ["releaseStream", "FCPublish", "createStream", "publish"].enumerated() {
            try send(
                kind,
                (kind == .command ? [] : [0])
                    + amf(.text(name), .number(Double(number + 2)), .null, .text("KEY")))
        }
    }

    func replies() throws(RTMPError) -> [RTMPMessage] {
        var (reader, input, messages) = (ChunkReader(), session.reply[...], [RTMPMessage]())
        while let message = try reader.next(from: &input) { messages.append(message) }
        return messages
    }

    /// The name of each command in the replies, with the code of its status.
    func commands() throws(RTMPError) -> [String] {
        try replies().filter { $0.kind == .command }.map { AMFValue.values(in: $0.payload) }
            .map { [$0[0].text, $0[3]["code"]?.text].compactMap { $0 }.joined(separator: " ") }
    }
}

private func amf(_ values: AMFValue...) -> [UInt8] { values.reduce(into: []) { $1.write(into: &$0) } }

@Suite struct RTMPSessionTests {
    private let header = hex("464C56 01 00 00000009 00000000")

    @Test func `a client with a digest gets the plain handshake`() throws {
        var client = Client()
        let c1 = hex("00000000 09007C02") + (8..<1536).map { UInt8(truncatingIfNeeded: $0) }
        try client.send([3] + c1)
        let reply = client.session.reply
        #expect(
            reply.count == 3073 && reply.starts(with: hex("03 00000000 00000000"))
                && reply[1537...] == c1[...])
        #expect(!client.session.isHandshakeComplete)
        try client.send(c1)
        #expect(client.session.isHandshakeComplete)
    }

    @Test(arguments: [RTMPMessage.Kind.command, .amf3Command])
    func `the commands of an encoder are answered`(kind: RTMPMessage.Kind) throws {
        var client = Client()
        try client.publish(kind: kind)
        try client.send(.command, amf(.text("FCUnpublish"), .number(6), .null, .text("KEY")))
        try client.send(.command, amf(.text("deleteStream"), .number(7), .null, .number(1)))
        #expect(client.events == [.publish(RTMPPath("show/KEY")), .unpublish])
        #expect(
            try client.commands() == [
                "_result NetConnection.Connect.Success", "_result", "_result",
                "onFCPublish NetStream.Publish.Start",
                "_result", "onStatus NetStream.Publish.Start",
            ])
        client.session.refuse("No.")
        #expect(try client.commands().last == "onStatus NetStream.Publish.Denied")
    }

    @Test func `the first metadata and the frames become FLV`() throws {
        var client = Client()
        try client.publish()
        let metadata = amf(.text("onMetaData"), AMFValue(["videocodecid": .number(7)]))
        try client.send(.data, at: 5, amf(.text("@setDataFrame")) + metadata)
        try client.send(.video, at: 0x0102_0304, hex("1700"))
        try client.send(.data, at: 40, metadata)
        try client.send(.audio, [])
        for _ in 0..<2 { try client.send(.data, amf(.text("onCuePoint"))) }
        #expect(
            client.session.flv == hex("464C56 01 01 00000009 00000000  12 000028 00000000 000000") + metadata
                + hex("00000033  09 000002 02030401 000000 1700 0000000D"))
        #expect(client.events.count == 2)
    }

    @Test func `an aggregate message is taken apart`() throws {
        var client = Client()
        try client.publish()
        try client.send(
            .aggregate, at: 0x100,
            hex("09 000001 00001000 000000 17 0000000C  08 000001 00001500 000000 AF 0000000C"))
        #expect(
            client.session.flv
                == header
                + hex("09 000001 00010000 000000 17 0000000C  08 000001 00010500 000000 AF 0000000C"))
        #expect(throws: RTMPError.self) { try client.send(.aggregate, hex("09 000005 00000000 000000 17")) }
    }

    @Test func `HEVC passes only to a demuxer that reads it`() throws {
        var (old, new) = (Client(), Client(level: .enhancedVideo))
        try old.publish()
        try new.publish()
        let error = #expect(throws: RTMPError.self) { try old.send(.video, hex("90 68766331 01")) }
        #expect(
            error?.message.hasPrefix("it sends HEVC, which FFmpeg before 6.1") == true
                && old.session.flv.isEmpty)
        try new.send(.video, hex("90 68766331 01"))
        #expect(new.session.flv == header + hex("09 000006 00000000 000000 90 68766331 01 00000011"))
    }

    @Test func `bytes are acknowledged on request, and pings are answered`() throws {
        var client = Client()
        try client.publish()
        client.session.reply = []
        try client.send(.video, [UInt8](repeating: 0x27, count: 5000))
        #expect(client.session.reply.isEmpty)
        try client.send(.windowSize, hex("00001000"))
        try client.send(.userControl, hex("0006 01020304"))
        let replies = try client.replies()
        #expect(replies.map(\.kind) == [.acknowledgement, .userControl])
        #expect(
            try Int(replies[0].number()) == client.sent.count
                && replies[1].payload == hex("0007 01020304")[...])
    }

    @Test func `players, other protocols and endless setups are refused`() throws {
        var (player, browser, talker) = (Client(), Client(), Client())
        try player.connect()
        #expect(throws: RTMPError.self) {
            try player.send(.command, amf(.text("play"), .number(0), .null, .text("KEY")))
        }
        #expect(try player.commands().last == "onStatus NetStream.Play.Failed")
        #expect(throws: RTMPError("it does not speak RTMP")) { try browser.send(Array("GET /".utf8)) }
        try talker.connect()
        #expect(throws: RTMPError("it sent more than 32 KiB without publishing")) {
            try talker.send(.video, [UInt8](repeating: 0, count: RTMPSession.setupByteLimit))
        }
        #expect(talker.session.flv.isEmpty)
    }

    @Test func `a damaged session has the same outcome however it is cut`() throws {
        var whole = Client()
        try whole.publish()
        try whole.send(
            .data, amf(.text("@setDataFrame"), .text("onMetaData"), AMFValue(["width": .number(2)])))
        for time: UInt32 in [0, 40, 0x100_0000] {
            try whole.send(.video, at: time, [UInt8](repeating: 0x27, count: 150))
        }
        var random = PRNG(seed: 1)
        for _ in 0..<300 {
            var bytes = whole.sent
            for _ in 0...random.below(3) {
                bytes[3073 + Int(random.below(UInt64(bytes.count - 3073)))] = UInt8(random.below(256))
            }
            let outcomes = [bytes.count, 1 + Int(random.below(90))].map { size in
                var client = Client()
                for start in stride(from: 0, to: bytes.count, by: size) {
                    do { try client.send(Array(bytes[start...].prefix(size))) } catch { break }
                }
                return (client.events, client.session.flv)
            }
            #expect(outcomes[0] == outcomes[1])
        }
    }

    @Test(arguments: [false, true])
    func `bytes are acknowledged within the server's limit, whatever window the client has`(hasWindow: Bool)
        throws
    {
        var client = Client()
        try client.publish()
        let limit = try Int(#require(try client.replies().first { $0.kind == .peerBandwidth }).number())
        if hasWindow { try client.send(.windowSize, hex("7FFFFFFF")) }
        var acknowledged = 0
        while client.sent.count < 2 * limit {
            client.session.reply = []
            try client.send(.video, [UInt8](repeating: 0x27, count: 500_000))
            #expect(client.sent.count - acknowledged < limit)
            acknowledged = try client.replies().last.map { try Int($0.number()) } ?? acknowledged
        }
    }

    @Test(arguments: [
        (RTMPMessage.Kind.video, "17 00 000000 0142", "27 01 000000 00000002 4100"),
        (.audio, "AF 00 1190", "AF 01 2100"),
        (.video, "90 68766331 01", "A3 68766331 00"),
    ])
    func `frames before the sequence header are skipped and counted`(
        kind: RTMPMessage.Kind, configuration: String, frame: String
    ) throws {
        var late = Client(level: .enhancedVideo)
        try late.publish()
        var timely = late
        for tag in [frame, frame, frame, configuration, frame] { try late.send(kind, hex(tag)) }
        for tag in [configuration, frame] { try timely.send(kind, hex(tag)) }
        #expect(late.session.flv == timely.session.flv && timely.session.flv.contains(hex(frame)))
        #expect(
            late.events.last == .notice("has sent its \(kind) sequence header; frames skipped before it: 3"))
        #expect(late.events.count == 3 && timely.events.count == 1)
    }

    @Test(arguments: [
        (RTMPMessage.Kind.audio, "2F 01FF"), (.audio, "AF 01 FFF1"), (.video, "17 01 000000 00000001 67"),
    ])
    func `MP3, ADTS and Annex B need no sequence header`(kind: RTMPMessage.Kind, frame: String) throws {
        var client = Client()
        try client.publish()
        try client.send(kind, hex(frame))
        #expect(client.session.flv.contains(hex(frame)))
    }

    @Test(arguments: [
        (RTMPMessage.Kind.audio, "AF 00 1190", "95 00 6D703461 01 1190"),
        (.video, "17 00 000000 0142", "96 00 61766331 01 0142"),
    ])
    func `an extra track that cannot be read is left out with one notice`(
        kind: RTMPMessage.Kind, main: String, extra: String
    ) throws {
        var client = Client()
        try client.publish()
        var plain = client
        for tag in [extra, main, extra] { try client.send(kind, hex(tag)) }
        try plain.send(kind, hex(main))
        #expect(client.session.flv == plain.session.flv)
        #expect(client.events.count == 2 && "\(client.events[1])".contains("extra \(kind) track"))
    }
}
