internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetWire

/// The messages of the gateway on `/NAME/live`. `docs/wire-protocol.md` describes them.
enum BrowserMessage {
    private enum Kind: UInt8 { case chunk = 1, initialization }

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

    /// Chunk `number` of `run`, for which the gateway has the `time`.
    static func chunk(_ chunk: MediaChunk, run: UInt32, number: Int, time: Instant) -> WebSocketMessage {
        binary(.chunk, chunk, run: run, number: number, time: time)
    }

    /// What the programme is doing.
    static func status(_ status: BrowserStatus) -> WebSocketMessage {
        text("status") { writer in
            writer.member("title", status.title)
            writer.member("state", status.state.rawValue)
            writer.member("reason", status.reason)
        }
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

    private static func text(_ type: String, _ members: (inout JSONWriter) -> Void) -> WebSocketMessage {
        var writer = JSONWriter()
        writer.object { writer in
            writer.member("type", type)
            members(&writer)
        }
        return WebSocketMessage(writer.bytes, isText: true)
    }

    private static func binary(_ kind: Kind, _ chunk: MediaChunk, run: UInt32, number: Int, time: Instant)
        -> WebSocketMessage
    {
        var bytes: [UInt8] = [kind.rawValue, (chunk.isKeyframe ? 1 : 0) | (chunk.isRecoveryPoint ? 2 : 0)]
        bytes.reserveCapacity(30 + chunk.video.count + chunk.audio.count)
        func append(_ field: some FixedWidthInteger) { withUnsafeBytes(of: field.bigEndian) { bytes += $0 } }
        append(run)
        append(UInt32(truncatingIfNeeded: number))
        append(chunk.microseconds)
        append(time.nanoseconds / 1000)
        append(UInt32(chunk.video.count))
        bytes += chunk.video
        bytes += chunk.audio
        return WebSocketMessage(bytes)
    }
}

/// What a viewer is told about the programme.
struct BrowserStatus: Equatable {
    enum State: String {
        /// It has not begun.
        case waiting
        case live
        /// Its source has stopped sending.
        case away
        case ended
        /// It cannot be played, for the ``BrowserStatus/reason``.
        case unavailable
    }

    var title: String
    var state: State
    var reason = ""
}

/// A message of a client on `/NAME/live`.
enum BrowserRequest: Equatable {
    /// Chunks from the newest keyframe on, or from chunk `from` of `run` while that is kept.
    case play(ChunkRemuxer.Transcoding, run: UInt32, from: Int?)
    /// No more chunks.
    case stop
    /// The gateway's time.
    case time(id: Int64)

    /// Reads `text`. A newer page may send a type that is unknown here, which gives `nil`.
    init?(parsing text: RawSpan) throws(JSONError) {
        let fields = try JSONFields(try JSONParser.parse(text), of: "request")
        switch try fields.string("type") {
        case "play":
            let name = try fields.string("transcode", default: "off")
            guard let transcoding = ChunkRemuxer.Transcoding(rawValue: name) else {
                throw JSONError("'transcode' is not off, audio or all")
            }
            self = .play(
                transcoding, run: try fields.integer("run", in: 0...UInt32.max, default: 0),
                from: fields.has("from") ? try fields.integer("from", in: 0...Int(UInt32.max)) : nil)
        case "stop": self = .stop
        case "time": self = .time(id: try fields.integer("id", in: 0...Int64.max))
        default: return nil
        }
    }
}
