internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetMedia
internal import FreshetWire

/// A message of a client on `/NAME/live`.
enum BrowserRequest: Equatable {
    /// Chunks from the newest keyframe on, or from chunk `from` of `run` while that is kept.
    case play(ChunkRemuxer.Transcoding, run: UInt32, from: Int?)
    /// The recording from a time on.
    case replay(Replay.Request)
    /// The Unix millisecond that a replay's picture has reached.
    case position(Int64)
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
        func time() throws(JSONError) -> Int64 { try fields.integer("at", in: 0...RewindView.latestTime) }
        switch try fields.string("type") {
        case "play":
            let name = try fields.string("transcode", default: "off")
            guard let transcoding = ChunkRemuxer.Transcoding(rawValue: name) else {
                throw JSONError("'transcode' is not off, audio or all")
            }
            if fields.has("at") {
                let id = try fields.integer("replay", in: 0...Int64.max, default: 0)
                self = .replay(Replay.Request(id: id, time: try time(), transcodesAudio: transcoding != .off))
            } else {
                self = .play(transcoding, run: try run(), from: try from())
            }
        case "position": self = .position(try time())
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
