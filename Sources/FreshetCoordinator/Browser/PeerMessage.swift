package import FreshetWire

/// What a ``SiteNode`` tells a page. `docs/internals/wire-protocol.md` describes the messages.
package enum PeerMessage: Equatable, Sendable {
    case instruction(BrowserDirector.Instruction)
    /// What the other end of `link` has sent.
    case signal(PeerSignal, link: Int)
    case uplink(UplinkState)

    /// Writes the members of its JSON object.
    package func write(into writer: inout JSONWriter) {
        func begin(_ type: String, _ link: Int) {
            writer.member("type", type)
            writer.member("link", link)
        }
        switch self {
        case .instruction(.connect(let link, let depth)):
            begin("connect", link)
            writer.member("depth", depth)
        case .instruction(.accept(let link)): begin("accept", link)
        case .instruction(.close(let link)): begin("close", link)
        case .signal(.description(let text), let link):
            begin("signal", link)
            writer.member("description", text)
        case .signal(.candidate(let text), let link):
            begin("signal", link)
            writer.member("candidate", text)
        case .uplink(let state):
            writer.member("type", "uplink")
            writer.member("state", state.rawValue)
        }
    }
}
