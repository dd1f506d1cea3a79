import FreshetGateway
import FreshetNet
import FreshetWeb

/// Checks the token of every HTTP request before any route sees it, and again while its response lasts.
struct AccessGate {
    let directory: ChannelDirectory

    /// What `path` belongs to; `nil` when anybody may ask for it.
    ///
    /// A first component that is not the service's own is a channel's name, so a new path below a channel is closed too.
    static func resource(at path: String) -> AccessResource? {
        let parts = path.split(separator: "/").map(String.init)
        guard let first = parts.first, path != "/index.html" else { return .service }
        switch first {
        // These two leave out what the client may not see.
        case "healthz", "channels.m3u": return nil
        case "assets": return nil
        case "api" where parts.count >= 3 && parts[1] == "channels": return .details(parts[2])
        default: return ChannelDefinition.reservedNames.contains(first) ? .service : .outputs(first)
        }
    }

    /// The response of `route` if `request` may have it, or else a refusal.
    func answer(_ request: HTTPRequest, by route: () -> HTTPAnswer) -> HTTPAnswer {
        guard let resource = AccessGate.resource(at: request.path) else { return route() }
        // A CORS preflight has no Authorization header. It gets the same response for every channel.
        if request.method == .options, case .outputs = resource {
            return HTTPAnswer.methods("GET, HEAD, OPTIONS", for: request).forAnyOrigin
        }
        return answer(request, for: resource, by: route)
    }

    /// The response of `route` if `request` may have `resource`, or else a refusal.
    func answer(_ request: HTTPRequest, for resource: AccessResource, by route: () -> HTTPAnswer)
        -> HTTPAnswer
    {
        let isDownload = request.path.split(separator: "/").last == ClipDownload.file[...]
        let permit = AccessPermit(request.tokens, to: resource, in: directory, outlastsTokens: isDownload)
        if let refusal = permit.check() {
            if refusal == .invalid, request.query["site-token"] != nil, case .outputs(let name) = resource {
                directory[name]?.read(\.routes).board.post(
                    notice: "cannot verify the link of a page that another service has sent here; "
                        + "set token-signer as that service's log says")
            }
            return AccessGate.answer(refusal, of: request, for: resource)
        }
        // A change is made with the API's token, and its outcome is reported also if it closes the channel.
        return request.isReading ? AccessGate.guarded(route(), to: request, by: permit) : route()
    }

    /// The response to `request`, which is refused.
    static func answer(_ refusal: AccessRefusal, of request: HTTPRequest, for resource: AccessResource)
        -> HTTPAnswer
    {
        let sentence = refusal.sentence(for: resource)
        let parts = request.path.split(separator: "/")
        let answer: HTTPAnswer
        if parts.first == "api" {
            answer = ChannelAPI.error(refusal.status, sentence)
        } else if parts.count == 1, case .outputs = resource, parts[0] != "channels.m3u" {
            let page = WebFile.refusal(sentence)
            answer = .content(status: refusal.status, type: page.type, body: page.body).forAnyOrigin
        } else {
            answer = .sentence(refusal.status, sentence).forAnyOrigin
        }
        return answer.with(header: "www-authenticate", "Bearer")
    }

    private static func guarded(_ answer: HTTPAnswer, to request: HTTPRequest, by permit: AccessPermit)
        -> HTTPAnswer
    {
        // The rules may have changed while the response was made.
        if let refusal = permit.check() { return self.answer(refusal, of: request, for: permit.resource) }
        switch answer.body {
        case .bytes: return answer
        case .stream(let stream): return answer.with(body: .stream(GuardedStream(stream, permit)))
        case .webSocket(let session): return answer.with(body: .webSocket(GuardedSession(session, permit)))
        case .later(let poll):
            return .later {
                if let refusal = permit.check() {
                    return self.answer(refusal, of: request, for: permit.resource)
                }
                return poll().map { guarded($0, to: request, by: permit) }
            }
        }
    }
}

/// A response body that breaks off when its permit ends.
private final class GuardedStream: HTTPStream {
    private let stream: any HTTPStream
    private let permit: AccessPermit

    init(_ stream: any HTTPStream, _ permit: AccessPermit) { (self.stream, self.permit) = (stream, permit) }

    var isAborted: Bool { stream.isAborted || permit.check() != nil }
    var signal: StreamSignal? { stream.signal }

    func read(into buffer: UnsafeMutableRawBufferPointer) -> HTTPPiece {
        permit.check() == nil ? stream.read(into: buffer) : .later
    }
}

/// A WebSocket that is closed when its permit ends.
private final class GuardedSession: WebSocketSession {
    private let session: any WebSocketSession
    private let permit: AccessPermit

    init(_ session: any WebSocketSession, _ permit: AccessPermit) {
        (self.session, self.permit) = (session, permit)
    }

    var isAborted: Bool { session.isAborted }
    var signal: StreamSignal? { session.signal }
    var ownSignal: StreamSignal? { session.ownSignal }

    func begin(on socket: MediaSocket) { session.begin(on: socket) }

    func receive(_ message: UnsafeRawBufferPointer, isText: Bool) {
        if permit.check() == nil { session.receive(message, isText: isText) }
    }

    func next() -> WebSocketOutput {
        permit.check() == nil ? session.next() : .close(code: CloseCode.policyViolation.rawValue)
    }
}
