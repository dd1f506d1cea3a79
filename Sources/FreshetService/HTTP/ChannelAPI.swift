import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import FreshetWire
import Synchronization

/// The JSON API under `/api`, which `openapi.json` describes. Changes, settings, viewers, whole URLs and the closed
/// channels in its lists need its token. ``AccessGate`` decides who may read at all.
struct ChannelAPI {
    /// The same as the default of `freshet token`.
    private static let linkLifetimeSeconds: Int64 = 86_400

    let directory: ChannelDirectory

    /// The response to `request`; `nil` when its path is not under `/api`.
    func answer(_ request: HTTPRequest) -> HTTPAnswer? {
        let parts = request.path.split(separator: "/").map { String($0) }
        guard parts.first == "api" else { return nil }
        let handlers =
            parts.count >= 3 && parts[1] == "channels"
            ? handlers(of: parts[2], Array(parts[3...]), for: request)
            : handlers(at: Array(parts[1...]), for: request)
        if handlers.isEmpty { return ChannelAPI.error(404, "there is no such path; see /api/openapi.json") }
        if let handler = handlers[request.isReading ? .get : request.method] {
            if !request.isReading, let refusal = refusal(of: request) { return refusal }
            do { return try handler() } catch { return ChannelAPI.error(400, error.message) }
        }
        let changes = [HTTPRequest.Method.post, .put, .patch, .delete].filter { handlers[$0] != nil }
        let allowed = ((handlers[.get] == nil ? [] : [.get, .head]) + [.options] + changes)
            .map(\.rawValue).joined(separator: ", ")
        if request.method == .options { return .methods(allowed, for: request) }
        return ChannelAPI.error(405, "this path answers \(allowed) only").with(header: "allow", allowed)
    }

    /// A response with `message` as its error.
    static func error(_ status: Int, _ message: String) -> HTTPAnswer {
        object(status: status) { $0.member("error", SafeText.line(message)) }
    }

    /// A response with a JSON object.
    static func object(status: Int = 200, _ members: (inout JSONWriter) -> Void) -> HTTPAnswer {
        var writer = JSONWriter()
        writer.object(members)
        return .json(status: status, writer.bytes)
    }

    /// What answers each method of a path. An error is one of the query.
    private typealias Handlers = [HTTPRequest.Method: () throws(StageError) -> HTTPAnswer]

    private func handlers(at path: [String], for request: HTTPRequest) -> Handlers {
        let hasToken = directory.access.hasAPIToken(request.tokens)
        func overview() throws(StageError) -> HTTPAnswer {
            try ChannelOverview(request.query).answer(from: directory, hasToken: hasToken)
        }
        switch path {
        case ["channels"]: return [.get: { list(for: request.tokens, hasToken: hasToken) }]
        case ["overview"]: return [.get: overview]
        case ["openapi.json"]:
            return [.get: { .content(type: "application/json", body: PackageResources.openapi_json) }]
        default: return [:]
        }
    }

    /// The handlers of `path` below the channel `name`.
    private func handlers(of name: String, _ path: [String], for request: HTTPRequest) -> Handlers {
        let hasToken = directory.access.hasAPIToken(request.tokens)
        func viewers() throws(StageError) -> HTTPAnswer {
            if let refusal = refusal(of: request) { return refusal }
            return self.viewers(of: name, try ListRange(request.query))
        }
        func link() throws(StageError) -> HTTPAnswer {
            if let refusal = refusal(of: request) { return refusal }
            guard let text = request.query["since"] else { return self.link(to: name, since: nil) }
            return self.link(to: name, since: try WallTime(parsing: text, name: "since").unixSeconds)
        }
        func spans() throws(StageError) -> HTTPAnswer {
            let times = request.query["from"] == nil ? nil : try ClipDownload.span(in: request.query)
            return withStatus(of: name) {
                RecordingAPI.spans(
                    of: RewindPermit(request.tokens, to: $0, in: directory).offer(), sizeOf: times)
            }
        }
        func deleteRecordings() throws(StageError) -> HTTPAnswer {
            let time = try RecordingAPI.timeOfDeletion(in: request.query)
            return withStatus(of: name) { RecordingAPI.delete(before: time, of: $0, files: directory.files) }
        }
        switch path {
        case []:
            return [
                .get: { channel(name, hasToken: hasToken) }, .put: { edit(name, by: request) },
                .patch: { edit(name, by: request) }, .delete: { ask(.edit(name, .delete), about: name) },
            ]
        case ["sites"]: return [.get: { sites(of: name, hasToken: hasToken) }]
        case ["tree"]: return [.get: { tree(of: name, for: request.tokens, hasToken: hasToken) }]
        case ["log"]: return [.get: { log(of: name, hasToken: hasToken) }]
        case ["settings"]:
            return [
                .get: { refusal(of: request) ?? settings(of: name) },
                .delete: { ask(.edit(name, .revert), about: name) },
            ]
        case ["link"]: return [.get: link]
        case ["spans"]: return [.get: spans]
        case ["recordings"]: return [.delete: deleteRecordings]
        case ["restart"]: return [.post: { ask(.restart(name), about: name) }]
        case ["viewers"]: return [.get: viewers]
        default:
            guard path.count == 2, path[0] == "viewers", let id = Int(path[1]) else { return [:] }
            return [.delete: { ask(.disconnect(name, viewer: id), about: name) }]
        }
    }

    private func list(for tokens: [String], hasToken: Bool) -> HTTPAnswer {
        let (statuses, imports) = (directory.statuses(for: tokens), directory.configuration.imports)
        let access = directory.access
        return ChannelAPI.object { writer in
            writer.member(
                "unlisted", imports.unlistedCount(beside: statuses.map(\.definition.name), hasToken: hasToken)
            )
            writer.array("channels") { writer in
                for status in statuses {
                    writer.object { status.write(into: &$0, hasToken: hasToken, access: access) }
                }
            }
        }
    }

    /// The response that `answer` makes of the status of the channel `name`, or else 404.
    private func withStatus(of name: String, _ answer: (ChannelStatus) -> HTTPAnswer) -> HTTPAnswer {
        (directory[name]?.status ?? unlisted(name)).map(answer)
            ?? ChannelAPI.error(404, "there is no channel '\(name)'")
    }

    /// The status of an imported channel that is not in use.
    private func unlisted(_ name: String) -> ChannelStatus? {
        guard let definition = try? directory.configuration.imports[name]?.definition() else { return nil }
        let board = StreamBoard(ringByteCount: definition.ringByteCount)
        return ChannelStatus(
            definition: definition, routes: StreamRoutes(board, limits: []),
            rewindIndex: RewindIndex(channel: name) { _ in }, state: .idle,
            outputs: ChannelOutputs(definition.plan).reports)
    }

    private func channel(_ name: String, hasToken: Bool, status: Int = 200) -> HTTPAnswer {
        withStatus(of: name) { channel in
            ChannelAPI.object(status: status) {
                channel.write(into: &$0, hasToken: hasToken, access: directory.access)
            }
        }
    }

    private func sites(of name: String, hasToken: Bool) -> HTTPAnswer {
        withStatus(of: name) { channel in
            ChannelAPI.object { channel.routes.audience.report.write(into: &$0, showsAddresses: hasToken) }
        }
    }

    /// Without `public-url`, the link is relative to the service's root. With `since`, that of an open channel has a token
    /// too, which opens what was recorded while the channel was closed.
    private func link(to name: String, since: Int64?) -> HTTPAnswer {
        withStatus(of: name) { _ in
            let now = WallTime.now.unixSeconds
            let expiry = now + ChannelAPI.linkLifetimeSeconds
            let needsToken = since != nil || directory.access.isClosed(channel: name)
            let token =
                needsToken
                ? directory.access.viewerToken(for: name, expiry: expiry, since: since ?? now) : nil
            if needsToken, token == nil {
                return ChannelAPI.error(503, "the service has no key for viewers' tokens; its log says why")
            }
            let page = (directory.configuration.publicURL ?? "") + PercentText.encode(name) + "/"
            return ChannelAPI.object { writer in
                writer.member("url", page + (token.map { "?token=\($0)" } ?? ""))
                if token != nil {
                    writer.member("expires", WallTime(nanoseconds: expiry * 1_000_000_000).text)
                }
            }
        }
    }

    private func tree(of name: String, for tokens: [String], hasToken: Bool) -> HTTPAnswer {
        guard let tree = directory[name]?.status.host?.tree else {
            return ChannelAPI.error(404, "there is no channel '\(name)' with a tree")
        }
        // The page has every member's address, so the tree's token or the API's guards it.
        let reasons = (tokens + [""]).map { tree.service.refusal(of: $0, lookingAt: tree.name) }
        if let reason = reasons[0], !reasons.contains(nil), !hasToken {
            return ChannelAPI.error(
                401, "\(reason); open the dashboard with ?token=…, or send Authorization: Bearer"
            )
            .with(header: "www-authenticate", "Bearer")
        }
        return tree.service.page(of: tree.name)
    }

    private func log(of name: String, hasToken: Bool) -> HTTPAnswer {
        withStatus(of: name) { _ in
            ChannelAPI.object { (directory[name]?.log ?? ChannelLog()).write(into: &$0, hasToken: hasToken) }
        }
    }

    private func settings(of name: String) -> HTTPAnswer {
        withStatus(of: name) { channel in
            switch channel.definition.origin {
            case .file, .api: .json(Array(MaskedSettings(of: channel.definition).shown.jsonText.utf8))
            case .list: ChannelAPI.error(409, "channel \(name) is imported; its settings are in its list")
            case .udpxy: ChannelAPI.error(409, "channel \(name) serves a udpxy path, and has no settings")
            }
        }
    }

    private func viewers(of name: String, _ range: ListRange) -> HTTPAnswer {
        withStatus(of: name) { channel in
            let viewers = channel.routes.board.viewers
            return ChannelAPI.object { writer in
                writer.member("total", viewers.count)
                writer.array("viewers") { writer in
                    for viewer in range.of(viewers) {
                        writer.object { writer in
                            writer.member("id", viewer.id)
                            writer.member("kind", viewer.kind.rawValue)
                            writer.member("address", viewer.address.host)
                            writer.member("since", viewer.start.text)
                            writer.member("bytes", viewer.sentByteCount)
                        }
                    }
                }
            }
        }
    }

    /// The response to a PUT or a PATCH.
    private func edit(_ name: String, by request: HTTPRequest) -> HTTPAnswer {
        guard let body = request.body else { return ChannelAPI.error(413, "the body is larger than 64 KiB") }
        guard let text = String(validating: body, as: UTF8.self) else {
            return ChannelAPI.error(400, "the body is not UTF-8")
        }
        let value: JSON5Value
        do { value = try JSON5Parser.parse(text, file: FolderRule.bodyName) } catch {
            return ChannelAPI.error(400, error.description)
        }
        let mustBeNew = request.ifNoneMatch.filter { !$0.isWhitespace } == "*"
        return ask(
            .edit(name, request.method == .put ? .put(value, mustBeNew: mustBeNew) : .patch(value)),
            about: name)
    }

    /// Has the service make `change` to the channel `name`.
    private func ask(_ change: ChannelDirectory.Request.Change, about name: String) -> HTTPAnswer {
        directory.request(change) { outcome in
            let answer: HTTPAnswer =
                switch outcome.status {
                case 200, 201: channel(name, hasToken: true, status: outcome.status)
                case 204: .content(status: 204, type: "application/json", body: [])
                default: ChannelAPI.error(outcome.status, outcome.message)
                }
            return directory.hasUnsavedChanges.load(ordering: .relaxed)
                ? answer.with(header: "freshet-saved", "false") : answer
        }
    }

    /// The response to a request that lacks the token. Only a reader may have it in the URL.
    private func refusal(of request: HTTPRequest) -> HTTPAnswer? {
        if directory.configuration.token.isEmpty {
            let problem = request.isReading ? "this path needs a token" : "changes are disabled"
            return ChannelAPI.error(
                403, "\(problem): give the service api.token, api.token-file or FRESHET_API_TOKEN")
        }
        let tokens = request.isReading ? request.tokens : [request.bearerToken ?? ""]
        if directory.access.hasAPIToken(tokens) { return nil }
        let subject = request.isReading ? "this path needs" : "changes need"
        return ChannelAPI.error(
            401, "\(subject) the API's token, as a Bearer token in the Authorization header"
        )
        .with(header: "www-authenticate", "Bearer")
    }
}
