internal import FreshetCore
internal import FreshetNet
internal import FreshetCoordinator
internal import FreshetWire

/// The gateway's messages about sites and peers. `docs/wire-protocol.md` describes them.
enum PeerMessage {
    /// What holds for a page's site. With a `key`, the page may share.
    static func site(gateway: String?, key: [UInt8]?, stun: String) -> WebSocketMessage {
        BrowserMessage.text("site") { writer in
            writer.member("gateway", orNull: gateway)
            writer.member("key", orNull: key.map(Base64URL.encode))
            writer.member("stun", stun)
        }
    }

    /// What the director tells a page.
    static func instruction(_ instruction: BrowserDirector.Instruction) -> WebSocketMessage {
        switch instruction {
        case .connect(let link, let depth):
            BrowserMessage.text("connect") { writer in
                writer.member("link", link)
                writer.member("depth", depth)
            }
        case .accept(let link): BrowserMessage.text("accept") { $0.member("link", link) }
        case .close(let link): BrowserMessage.text("close") { $0.member("link", link) }
        }
    }

    /// What the other end of `link` has sent.
    static func signal(_ signal: PeerSignal, link: Int) -> WebSocketMessage {
        BrowserMessage.text("signal") { writer in
            writer.member("link", link)
            switch signal {
            case .description(let text): writer.member("description", text)
            case .candidate(let text): writer.member("candidate", text)
            }
        }
    }
}

/// A page's message about sites and peers.
enum PeerRequest: Equatable {
    /// What a page does for others, or why it does nothing.
    enum Mode: String {
        case forward
        /// It takes from a parent and has no children, as its link is metered.
        case receive
        /// The viewer has switched sharing off.
        case declined
        /// The page has no WebCrypto, as it was not loaded by HTTPS.
        case insecure
        /// The browser lacks WebRTC or Ed25519.
        case unsupported
        /// It takes the stream from its site's own gateway.
        case local
    }

    /// What a page has seen since its last report.
    struct Report: Equatable {
        /// Bytes of new chunks from its parent, and from its site's own gateway.
        var peerByteCount = 0, localByteCount = 0
        var stallCount = 0
        /// From the gateway to the screen; `nil` while it shows nothing.
        var delayMilliseconds: Int?
    }

    case share(Mode)
    case signal(PeerSignal, link: Int)
    case opened(link: Int)
    case failed(BrowserDirector.Failure, link: Int)
    case report(Report)

    /// Reads the `fields` of a message; `nil` for a `type` that is none of these.
    init?(type: String, _ fields: JSONFields) throws(JSONError) {
        func link() throws(JSONError) -> Int { try fields.integer("link", in: 1...Int.max) }
        switch type {
        case "share": self = .share(Mode(rawValue: try fields.string("mode")) ?? .unsupported)
        case "signal" where fields.has("description"):
            let text = try fields.string("description", byteCountLimit: PeerSignal.descriptionByteLimit)
            self = .signal(.description(text), link: try link())
        case "signal":
            let text = try fields.string("candidate", byteCountLimit: PeerSignal.candidateByteLimit)
            self = .signal(.candidate(text), link: try link())
        case "opened": self = .opened(link: try link())
        case "failed":
            self = .failed(
                BrowserDirector.Failure(rawValue: try fields.string("reason")) ?? .closed, link: try link())
        case "report":
            self = .report(
                Report(
                    peerByteCount: try fields.integer("peerBytes", in: 0...1 << 32, default: 0),
                    localByteCount: try fields.integer("localBytes", in: 0...1 << 32, default: 0),
                    stallCount: try fields.integer("stalls", in: 0...10_000, default: 0),
                    delayMilliseconds: fields.has("delay") ? try fields.integer("delay", in: 0...60_000) : nil
                ))
        default: return nil
        }
    }
}
