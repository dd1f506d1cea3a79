internal import FreshetCoordinator
internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetTrust
internal import FreshetWire

/// The messages of the gateway on `/NAME/live`. `docs/internals/wire-protocol.md` describes them.
enum BrowserMessage {
    private enum Kind: UInt8 { case chunk = 1, initialization, padding }

    /// The description of run number `run`, and its initialisation segments. It may continue the run
    /// `previous`, or belong to the request `replay`.
    static func beginning(
        of run: UInt32, _ header: ChunkHeader, continuing previous: UInt32? = nil, replay: Int64? = nil
    ) -> [WebSocketMessage] {
        let description = text("run") { writer in
            writer.member("run", run)
            if let previous { writer.member("continues", previous) }
            if let replay { writer.member("replay", replay) }
            writer.member("transcode", header.transcoding.rawValue)
            writer.array("source") { write(header.source, into: &$0) }
            writer.array("tracks") { write(header.tracks, into: &$0) }
        }
        let segments = MediaChunk(
            isKeyframe: false, microseconds: 0, video: header.video, audio: header.audio)
        return [
            description,
            binary(.initialization, segments, run: run, number: 0, time: 0, isReplay: replay != nil),
        ]
    }

    /// Chunk `number` of `run`, for which the gateway has the `time`; signed if there is a `key`.
    static func chunk(_ chunk: MediaChunk, run: UInt32, number: Int, time: Instant, key: KeyPair? = nil)
        -> WebSocketMessage
    {
        binary(.chunk, chunk, run: run, number: number, time: time.nanoseconds / 1000, key: key)
    }

    /// Chunk `number` of a replay's `run`, which was live at the Unix microsecond `time`.
    static func replayChunk(_ chunk: MediaChunk, run: UInt32, number: Int, time: Int64) -> WebSocketMessage {
        binary(.chunk, chunk, run: run, number: number, time: time, isReplay: true)
    }

    /// What has become of the replay `id`.
    static func replay(_ id: Int64, state: String, refusal: RewindOffer.Refusal? = nil) -> WebSocketMessage {
        text("replay") { writer in
            writer.member("replay", id)
            writer.member("state", state)
            guard let refusal else { return }
            writer.member("status", refusal.status)
            writer.member("reason", SafeText.line(refusal.reason))
        }
    }

    /// What the programme is doing.
    static func status(_ status: BrowserStatus, feedToken: String? = nil) -> WebSocketMessage {
        text("status") { writer in
            writer.member("title", status.title)
            writer.member("state", status.state.rawValue)
            writer.member("reason", status.reason)
            if let feedToken { writer.member("ticket", feedToken) }
            if status.isRefusal { writer.member("refused", true) }
            status.recording?.write(into: &writer)
            if status.offers.isEmpty { return }
            writer.member("rendition", status.rendition.description)
            RenditionOffer.write(status.offers, into: &writer)
            writer.member("shared", status.shared.map(\.description))
        }
    }

    /// What holds for a page's site. With a `key`, the page may share.
    static func site(gateway: String?, tokens: SiteTokens?, key: [UInt8]?, stun: String) -> WebSocketMessage {
        text("site") { writer in
            writer.member("gateway", orNull: gateway)
            if gateway != nil, let tokens {
                writer.member("token", tokens.live)
                if let token = tokens.rewind { writer.member("rewindToken", token) }
            }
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
            writer.member("unixMicroseconds", WallTime.now.nanoseconds / 1000)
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
        _ kind: Kind, _ chunk: MediaChunk, run: UInt32, number: Int, time: Int64, key: KeyPair? = nil,
        isReplay: Bool = false
    ) -> WebSocketMessage {
        var flags: UInt8 = (chunk.isKeyframe ? 1 : 0) | (chunk.isRecoveryPoint ? 2 : 0) | (key == nil ? 0 : 4)
        if isReplay { flags |= 8 }
        var bytes = [kind.rawValue, flags]
        bytes.reserveCapacity(30 + chunk.video.count + chunk.audio.count + KeyPair.signatureByteCount)
        func append(_ field: some FixedWidthInteger) { withUnsafeBytes(of: field.bigEndian) { bytes += $0 } }
        append(run)
        append(UInt32(truncatingIfNeeded: number))
        append(chunk.microseconds)
        append(time)
        append(UInt32(chunk.video.count))
        bytes += chunk.video
        bytes += chunk.audio
        if let key { bytes += key.sign(bytes) }
        return WebSocketMessage(bytes)
    }
}
