package import FreshetWire

/// A page's message about sites and peers. `docs/internals/wire-protocol.md` describes them.
package enum PeerRequest: Equatable, Sendable {
    /// What a page does for others, or why it does nothing.
    package enum Mode: String, Sendable {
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

    /// How a page takes part.
    package struct Share: Equatable, Sendable {
        var mode: Mode
        /// It has named the feature `budget`: it acknowledges chunks, and keeps a backlog for its children.
        var followsBudget: Bool
        /// The open links that it has from an earlier connection.
        var parentLink: Int?
        var childLinks: [Int] = []

        /// The same without the links.
        package var withoutLinks: Share { Share(mode: mode, followsBudget: followsBudget) }
    }

    /// What a page has seen since its last report.
    package struct Report: Equatable, Sendable {
        /// Bytes of new chunks from its parent, and from its site's own gateway.
        package var peerByteCount = 0, localByteCount = 0
        /// How often and for how long playback has stood still.
        package var stallCount = 0, stalledMilliseconds = 0
        /// From the gateway to the screen; `nil` while it shows nothing.
        package var delayMilliseconds: Int?
        /// It cannot reach its site's gateway, and the browser has not allowed it to use the local network.
        package var lacksPermission = false
    }

    case share(Share)
    case signal(PeerSignal, link: Int)
    case opened(link: Int)
    case failed(BrowserDirector.Failure, link: Int)
    /// The parent on this link answers, but has sent no recent chunk.
    case starved(link: Int)
    /// So many bytes of chunks and padding have arrived on this connection.
    case received(byteCount: Int)
    case report(Report)

    /// Reads the `fields` of a message; `nil` for a `type` that is none of these.
    package init?(type: String, _ fields: JSONFields) throws(JSONError) {
        func link() throws(JSONError) -> Int { try fields.integer("link", in: 1...Int.max) }
        switch type {
        case "share":
            self = .share(
                Share(
                    mode: Mode(rawValue: try fields.string("mode")) ?? .unsupported,
                    followsBudget: try fields.boolean("budget", default: false),
                    parentLink: fields.has("parent") ? try fields.integer("parent", in: 1...Int.max) : nil,
                    childLinks: try fields.integers("children", of: Int.self, countLimit: 16)))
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
        case "starved": self = .starved(link: try link())
        case "received": self = .received(byteCount: try fields.integer("bytes", in: 0...Int.max))
        case "report":
            self = .report(
                Report(
                    peerByteCount: try fields.integer("peerBytes", in: 0...1 << 32, default: 0),
                    localByteCount: try fields.integer("localBytes", in: 0...1 << 32, default: 0),
                    stallCount: try fields.integer("stalls", in: 0...10_000, default: 0),
                    stalledMilliseconds: try fields.integer("stalled", in: 0...600_000, default: 0),
                    delayMilliseconds: fields.has("delay")
                        ? try fields.integer("delay", in: 0...60_000) : nil,
                    lacksPermission: try fields.boolean("lacksPermission", default: false)
                ))
        default: return nil
        }
    }
}
