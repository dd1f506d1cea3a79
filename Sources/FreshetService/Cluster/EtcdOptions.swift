package import FreshetNet
internal import Glibc

/// How a coordinator reaches etcd, and how others reach the coordinator.
package struct EtcdOptions: Sendable {
    /// The client URLs of etcd's members, as `http://HOST:PORT` or `https://HOST:PORT`.
    let endpoints: [String]
    let tls: HTTPClient.TLS
    let login: EtcdLogin?
    /// What all keys begin with; it ends in a slash.
    let prefix: String
    /// The advertised host; empty for an address of this host.
    let host: String
    /// The advertised port; `nil` for the one that is listened on.
    let port: UInt16?

    /// Checks the options of `freshet coordinate`. `endpoints` are separated by commas; `advertise` may be empty.
    package init(
        endpoints: String, tls: HTTPClient.TLS, login: EtcdLogin.Given, prefix: String, advertise: String
    ) throws(ControlError) {
        let isTLS = !(tls.authoritiesPath + tls.certificatePath + tls.keyPath).isEmpty
        var (urls, userParts) = ([String](), [Substring]())
        for text in endpoints.split(whereSeparator: { $0 == "," || $0.isWhitespace }) {
            let (url, user) = try EtcdOptions.endpoint(
                String(text), isTLS: isTLS, mayQuote: !endpoints.contains("@"))
            urls.append(url)
            if let user { userParts.append(user) }
        }
        guard (1...16).contains(urls.count) else { throw .usage("--etcd needs 1 to 16 URLs") }
        guard tls.certificatePath.isEmpty == tls.keyPath.isEmpty else {
            throw .usage("--etcd-certificate and --etcd-key go together: give both or neither")
        }
        for path in [tls.authoritiesPath, tls.certificatePath, tls.keyPath]
        where !path.isEmpty && access(path, R_OK) != 0 {
            throw .failure("cannot read \(path): \(String(cString: strerror(errno)))")
        }
        self.login = try EtcdLogin(login, urlParts: userParts)
        self.endpoints = urls
        self.tls = tls
        self.prefix = prefix.hasSuffix("/") ? prefix : prefix + "/"
        (host, port) = advertise.isEmpty ? ("", nil) : try EtcdOptions.advertised(advertise)
    }

    /// The URL without its user, and the user. A malformed URL may be a part of a password, so errors quote it only if
    /// `mayQuote`.
    private static func endpoint(
        _ text: String, isTLS: Bool, mayQuote: Bool
    ) throws(ControlError) -> (url: String, user: Substring?) {
        let option = mayQuote ? "--etcd '\(text)'" : "--etcd"
        let escapes =
            mayQuote ? "" : ", and escape a password's commas, spaces, / and ? as %2C, %20, %2F and %3F"
        let wrong = ControlError.usage("\(option): write http://HOST:PORT or https://HOST:PORT\(escapes)")
        guard let parts = try? URLParts(text), !parts.host.isEmpty, parts.path.isEmpty, parts.query.isEmpty
        else { throw wrong }
        let scheme = parts.scheme ?? (isTLS ? "https" : "http")
        let port: UInt16
        do { port = try parts.port(from: 1) ?? 2379 } catch { throw wrong }
        guard scheme == "http" || scheme == "https" else { throw wrong }
        if isTLS, scheme == "http" {
            throw .usage("\(option) must begin with https:// when a certificate is given for etcd")
        }
        return ("\(scheme)://\(ControlEndpoint(host: parts.host, port: port))", parts.user)
    }

    private static func advertised(_ text: String) throws(ControlError) -> (String, UInt16?) {
        guard let endpoint = ControlEndpoint(text), endpoint.host != "*",
            SocketAddress(endpoint.host, port: 0)?.isAny != true
        else {
            throw .usage("--advertise '\(text)': write the HOST:PORT by which viewers reach this coordinator")
        }
        return (endpoint.host, text.hasSuffix(":\(endpoint.port)") ? endpoint.port : nil)
    }
}
