internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetTrust
internal import FreshetWire

/// The messages of the gateway on `/NAME/live`. `docs/internals/wire-protocol.md` describes them.
enum BrowserMessage {
    private enum Kind: UInt8 { case chunk = 1, initialization, padding }

    /// The description of run number `run`, and its initialisation segments.
    static func beginning(of run: UInt32, _ header: ChunkHeader) -> [WebSocketMessage] {
        let description = text("run") { writer in
            writer.member("run", run)
            writer.member("transcode", header.transcoding.rawValue)
            writer.array("source") { write(header.source, into: &$0) }
            writer.array("tracks") { write(header.tracks, into: &$0) }
        }
        let segments = MediaChunk(
            isKeyframe: false, microseconds: 0, video: header.video, audio: header.audio)
        return [description, binary(.initialization, segments, run: run, number: 0, time: .zero)]
    }

    /// Chunk `number` of `run`, for which the gateway has the `time`; signed if there is a `key`.
    static func chunk(_ chunk: MediaChunk, run: UInt32, number: Int, time: Instant, key: KeyPair? = nil)
        -> WebSocketMessage
    {
        binary(.chunk, chunk, run: run, number: number, time: time, key: key)
    }

    /// What the programme is doing.
    static func status(_ status: BrowserStatus, ticket: String? = nil) -> WebSocketMessage {
        text("status") { writer in
            writer.member("title", status.title)
            writer.member("state", status.state.rawValue)
            writer.member("reason", status.reason)
            if let ticket { writer.member("ticket", ticket) }
            if status.isRefusal { writer.member("refused", true) }
            if status.offers.isEmpty { return }
            writer.member("rendition", status.rendition.description)
            RenditionOffer.write(status.offers, into: &writer)
            writer.member("shared", status.shared.map(\.description))
        }
    }

    /// What holds for a page's site. With a `key`, the page may share.
    static func site(gateway: String?, token: String?, key: [UInt8]?, stun: String) -> WebSocketMessage {
        text("site") { writer in
            writer.member("gateway", orNull: gateway)
            if gateway != nil, let token { writer.member("token", token) }
            writer.member("key", orNull: key.map(Base64URL.encode))
            writer.member("stun", stun)
            writer.member("budget", true)
        }
    }

    static func peer(_ message: PeerMessage) -> WebSocketMessage { object(message.write) }

    /// The next run is of `rendition`. With the shift added, its times continue those of the last.
    static func change(to rendition: Rendition, shiftMicroseconds: Int64) -> WebSocketMessage {
        text("switch") { writer in
            writer.member("rendition", rendition.description)
            writer.member("shift", shiftMicroseconds)
        }
    }

    /// The answer to a request for `byteCount` bytes of padding.
    static func padding(byteCount: Int) -> WebSocketMessage {
        WebSocketMessage([Kind.padding.rawValue] + repeatElement(0, count: byteCount))
    }

    /// The answer to the client's clock request `id`.
    static func time(id: Int64, now: Instant) -> WebSocketMessage {
        text("time") { writer in
            writer.member("id", id)
            writer.member("microseconds", now.nanoseconds / 1000)
        }
    }

    private static func write(_ tracks: [CodecLabel], into writer: inout JSONWriter) {
        for track in tracks {
            writer.object { writer in
                writer.member("kind", track.isVideo ? "video" : "audio")
                writer.member("name", track.name)
                writer.member("codec", orNull: track.codec)
            }
        }
    }

    /// A JSON object with `type` and `members`.
    private static func text(_ type: String, _ members: (inout JSONWriter) -> Void) -> WebSocketMessage {
        object { writer in
            writer.member("type", type)
            members(&writer)
        }
    }

    private static func object(_ members: (inout JSONWriter) -> Void) -> WebSocketMessage {
        var writer = JSONWriter()
        writer.object(members)
        return WebSocketMessage(writer.bytes, isText: true)
    }

    private static func binary(
        _ kind: Kind, _ chunk: MediaChunk, run: UInt32, number: Int, time: Instant, key: KeyPair? = nil
    )
        -> WebSocketMessage
    {
        let flags: UInt8 = (chunk.isKeyframe ? 1 : 0) | (chunk.isRecoveryPoint ? 2 : 0) | (key == nil ? 0 : 4)
        var bytes = [kind.rawValue, flags]
        bytes.reserveCapacity(30 + chunk.video.count + chunk.audio.count + KeyPair.signatureByteCount)
        func append(_ field: some FixedWidthInteger) { withUnsafeBytes(of: field.bigEndian) { bytes += $0 } }
        append(run)
        append(UInt32(truncatingIfNeeded: number))
        append(chunk.microseconds)
        append(time.nanoseconds / 1000)
        append(UInt32(chunk.video.count))
        bytes += chunk.video
        bytes += chunk.audio
        if let key { bytes += key.sign(bytes) }
        return WebSocketMessage(bytes)
    }
}

/// A message of a client on `/NAME/live`.
enum BrowserRequest: Equatable {
    /// Chunks from the newest keyframe on, or from chunk `from` of `run` while that is kept.
    case play(ChunkRemuxer.Transcoding, run: UInt32, from: Int?)
    /// Chunks of this rendition while it is offered, from a keyframe on.
    case rendition(Rendition)
    /// So many bytes of padding, for a probe.
    case padding(byteCount: Int)
    /// No more chunks.
    case stop
    /// The gateway's time.
    case time(id: Int64)
    /// No more chunks of `run`, which a parent delivers. The next run begins when its first chunk is `hold` old.
    case park(run: UInt32, hold: Nanoseconds)
    /// The next chunk is sent when it is `hold` old. With a `run`, that is chunk `from` or the newest keyframe.
    case resume(run: UInt32?, from: Int?, hold: Nanoseconds)
    case peer(PeerRequest)

    /// Reads `text`. A newer page may send a type that is unknown here, which gives `nil`.
    init?(parsing text: RawSpan) throws(JSONError) {
        let fields = try JSONFields(try JSONParser.parse(text), of: "request")
        func run() throws(JSONError) -> UInt32 { try fields.integer("run", in: 0...UInt32.max, default: 0) }
        func from() throws(JSONError) -> Int? {
            fields.has("from") ? try fields.integer("from", in: 0...Int(UInt32.max)) : nil
        }
        func hold() throws(JSONError) -> Nanoseconds {
            .milliseconds(try fields.integer("hold", in: 0...2000, default: 0))
        }
        switch try fields.string("type") {
        case "play":
            let name = try fields.string("transcode", default: "off")
            guard let transcoding = ChunkRemuxer.Transcoding(rawValue: name) else {
                throw JSONError("'transcode' is not off, audio or all")
            }
            self = .play(transcoding, run: try run(), from: try from())
        case "park": self = .park(run: try run(), hold: try hold())
        case "resume":
            self = .resume(run: fields.has("run") ? try run() : nil, from: try from(), hold: try hold())
        case "rendition":
            guard let rendition = Rendition(try fields.string("rendition")) else {
                throw JSONError("'rendition' is neither source nor a name such as 360p")
            }
            self = .rendition(rendition)
        case "padding": self = .padding(byteCount: try fields.integer("bytes", in: 1...1 << 30))
        case "stop": self = .stop
        case "time": self = .time(id: try fields.integer("id", in: 0...Int64.max))
        case let type:
            guard let request = try PeerRequest(type: type, fields) else { return nil }
            self = .peer(request)
        }
    }
}
