import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetNet
import Synchronization

/// `/channels.m3u` for one request: the open channels, and the closed ones that its token opens.
struct ChannelPlaylist {
    /// A token does not name its channel, so it is tried with each. So many are tried at once, between which the server
    /// answers other requests.
    private static let searchStep = 2048

    private let request: HTTPRequest
    private let directory: ChannelDirectory
    private let configuration: ServiceConfiguration
    private let rules: AccessRules
    /// The channels of the service file and the API.
    private let own: [ChannelDefinition]

    init(for request: HTTPRequest, _ directory: ChannelDirectory) {
        let contents = directory.contents.withLock { $0 }
        (self.request, self.directory) = (request, directory)
        (configuration, rules) = (contents.configuration, contents.access)
        own = contents.channels.map(\.status.definition).filter { $0.origin != .list }
    }

    /// The response.
    var answer: HTTPAnswer {
        if rules.hasAPIToken(request.tokens) { return playlist { _ in true } }
        let tokens = request.tokens.filter(ScopedTokenKey.hasForm)
        let count = tokens.isEmpty ? 0 : own.count + configuration.imports.channels.count
        var rest = (0..<count)[...]
        let search = { () -> HTTPAnswer? in
            let step = rest.prefix(ChannelPlaylist.searchStep)
            rest = rest.dropFirst(step.count)
            let found = step.lazy.map(name).first { rules.isAuthentic(tokens, for: $0) }
            return found != nil || rest.isEmpty ? answer(forTokenOf: found) : nil
        }
        return search() ?? .later(search)
    }

    private func name(at index: Int) -> String {
        index < own.count ? own[index].name : configuration.imports.channels[index - own.count].name
    }

    private func answer(forTokenOf channel: String?) -> HTTPAnswer {
        let resource = channel.map(AccessResource.outputs) ?? .service
        if let refusal = AccessPermit(request.tokens, to: resource, in: directory).check() {
            return AccessGate.answer(refusal, of: request, for: .outputs(channel ?? ""))
        }
        return playlist { $0 == channel }
    }

    /// The open channels, and the closed ones that the request's token `opens`.
    private func playlist(opens: (String) -> Bool) -> HTTPAnswer {
        let (base, imports) = (base, configuration.imports)
        let query = request.tokenQuery.isEmpty ? "" : "?" + request.tokenQuery
        let ends = (open: "/stream.ts\n", closed: "/stream.ts\(query)\n")
        func isListed(_ name: String, _ access: Access?) -> Bool {
            !rules.isClosed(by: access) || opens(name)
        }
        func end(_ access: Access?) -> String { rules.isClosed(by: access) ? ends.closed : ends.open }
        let guides = imports.guides { isListed($0.name, $0.access) }.joined(separator: ",")
        var text = "#EXTM3U" + (guides.isEmpty ? "" : ChannelLabels.attribute("url-tvg", guides)) + "\n"
        for channel in own
        where channel.plan.servesHTTP && channel.origin != .udpxy && isListed(channel.name, channel.access) {
            text += channel.plan.labels.line(name: channel.name, title: channel.title)
            text += base + channel.name + end(channel.access)
        }
        let taken = Set(own.map(\.name))
        let channels = imports.channels
        let listed = channels.indices.filter {
            !taken.contains(channels[$0].name) && isListed(channels[$0].name, channels[$0].access)
        }
        // The imported lines are shared, however many clients download them, and whatever their URLs begin and end with.
        let body = JoinedText(count: 1 + 4 * listed.count) { [text] part in
            guard part > 0 else { return text }
            let index = listed[(part - 1) / 4]
            switch (part - 1) % 4 {
            case 0: return channels[index].playlistLine
            case 1: return base
            case 2: return channels[index].name
            default: return end(channels[index].access)
            }
        }
        return .stream(type: "audio/x-mpegurl; charset=utf-8", body).with(
            header: "content-length", "\(body.byteCount)")
    }

    /// What stands before the paths.
    private var base: String {
        let (host, scheme) = (request.host, request.isSecure ? "https" : "http")
        let isPlain = host.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_:[]".contains($0)) }
        let listen = configuration.listen
        return configuration.publicURL
            ?? (isPlain && !host.isEmpty ? "\(scheme)://\(host)/" : listen.url(port: listen.port))
    }
}
