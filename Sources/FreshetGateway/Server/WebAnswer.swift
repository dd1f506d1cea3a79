package import FreshetNet
package import FreshetWeb

extension HTTPAnswer {
    /// The built-in page, script or style for `request` at a server that shows `page`; `nil` when there is none.
    package static func file(for request: HTTPRequest, of page: WebFile.Page) -> HTTPAnswer? {
        guard let found = WebFile(path: request.path, page: page) else { return nil }
        var answer = file(found)
        if found.isImmutable {
            answer = answer.with(header: "cache-control", "public, max-age=31536000, immutable")
        }
        guard let compressed = found.gzipBody else { return answer }
        answer = answer.with(header: "vary", "accept-encoding")
        return request.acceptsGzip
            ? answer.with(body: .bytes(compressed)).with(header: "content-encoding", "gzip") : answer
    }

    /// A built-in page, script or style. A page may also connect to the service at the URL `gateway`.
    package static func file(_ file: WebFile, alsoConnectingTo gateway: String? = nil) -> HTTPAnswer {
        var policy = WebFile.policy
        if let parts = gateway.flatMap({ try? URLParts($0) }) {
            // A policy cannot name an IPv6 address.
            let host = parts.host.contains(":") ? "*" : parts.host
            let rest =
                (parts.scheme == "https" ? "s://" : "://") + host
                + ((try? parts.port(from: 1)).map { ":\($0)" } ?? "")
            policy += "; connect-src 'self' http\(rest) ws\(rest)"
        }
        return content(type: file.type, body: file.body).with(header: "content-security-policy", policy)
    }
}
