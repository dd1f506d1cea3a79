internal import FreshetCore
internal import FreshetNet
internal import FreshetWire

/// Why a request to etcd failed.
struct EtcdError: Error {
    /// The cause.
    var message: String
    /// A setting of etcd or of this coordinator is wrong, and `message` says what to do. Otherwise etcd may be down.
    var isRefusal = false
}

/// Requests to etcd's v3 JSON gateway, with a token if there is a login. A failed request makes the next go to the next
/// endpoint.
final class EtcdGateway {
    private struct Response {
        let status: Int
        let body: [UInt8]
        let json: JSONValue?

        /// What etcd says is wrong. A stream's error is an object of its own.
        var error: String? {
            if case .string(let text)? = json?["message"] ?? json?["error"]?["message"] { text } else { nil }
        }

        func says(_ words: String) -> Bool { error?.contains(words) == true }

        /// The token is missing, has expired, was lost in a restart, or is older than a change of users or roles.
        var needsToken: Bool {
            ["user name is empty", "invalid auth token", "revision of auth store is old"].contains(
                where: says)
        }
    }

    /// An election keeps a request waiting; another member may answer sooner than this one.
    private static let timeout = Nanoseconds.milliseconds(1000)

    private let http: HTTPClient
    private let login: EtcdLogin?
    private let prefix: String
    private let log: @Sendable (String) -> Void
    private var endpoints: [String]
    private var token: String?
    /// False while etcd is known to have authentication off.
    private var isAuthEnabled = true
    /// etcd hashes the password, which takes as long as its `--bcrypt-cost` asks. The first login measures that.
    private var loginDuration: Nanoseconds?

    init(_ options: EtcdOptions, log: @escaping @Sendable (String) -> Void) throws(ControlError) {
        http = try HTTPClient(options.tls)
        (endpoints, login, prefix) = (options.endpoints, options.login, options.prefix)
        self.log = log
    }

    /// Posts an object of `members` to `/v3/PATH`, and returns the reply.
    func post(_ path: String, _ members: (inout JSONWriter) -> Void) throws(EtcdError) -> JSONValue {
        do throws(EtcdError) {
            if let login, token == nil, isAuthEnabled { try authenticate(login) }
            var response = try send(path, timeout: EtcdGateway.timeout, members)
            if let login, response.needsToken {
                try authenticate(login)
                response = try send(path, timeout: EtcdGateway.timeout, members)
            }
            return try reply(of: response)
        } catch {
            // An etcd that was restored from a backup does not refuse a newer token: it leaves the request unanswered.
            if !error.isRefusal { token = nil }
            let endpoint = endpoints.removeFirst()
            endpoints.append(endpoint)
            throw EtcdError(message: "\(endpoint): \(error.message)", isRefusal: error.isRefusal)
        }
    }

    private func authenticate(_ login: EtcdLogin) throws(EtcdError) {
        token = nil
        let began = MonotonicClock.now
        let timeout = EtcdGateway.timeout + (loginDuration ?? .seconds(2))
        let response = try send("auth/authenticate", timeout: timeout) { writer in
            writer.member("name", login.user)
            writer.member("password", login.password)
        }
        if response.says("authentication is not enabled") {
            if isAuthEnabled { log("etcd has authentication off, so the user '\(login.user)' is not used") }
            isAuthEnabled = false
            return
        }
        // The token goes into a header line.
        guard case .string(let text)? = try reply(of: response)["token"],
            text.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else { throw EtcdError(message: "it gives no token for the user '\(login.user)'") }
        (token, isAuthEnabled) = (text, true)
        loginDuration = loginDuration ?? MonotonicClock.now - began
    }

    private func send(
        _ path: String, timeout: Nanoseconds, _ members: (inout JSONWriter) -> Void
    ) throws(EtcdError) -> Response {
        var writer = JSONWriter()
        writer.object(members)
        do throws(ControlError) {
            let (status, body) = try http.request(
                "\(endpoints[0])/v3/\(path)", json: writer.text, authorization: token, timeout: timeout)
            let json = try? JSONParser.parse(
                body.span.bytes, byteCountLimit: HTTPClient.responseByteCountLimit, valueCountLimit: .max)
            return Response(status: status, body: body, json: json)
        } catch { throw EtcdError(message: error.message) }
    }

    private func reply(of response: Response) throws(EtcdError) -> JSONValue {
        if response.status == 200, let json = response.json, json["header"] ?? json["result"] != nil {
            return json
        }
        if let refusal = refusal(in: response) { throw EtcdError(message: refusal, isRefusal: true) }
        throw EtcdError(
            message: response.error ?? "its answer (HTTP \(response.status)) is not that of etcd 3.4 or later"
        )
    }

    /// The wrong setting that `response` shows, and what to do.
    private func refusal(in response: Response) -> String? {
        if response.status == 404, response.json == nil, hasGatewayVersion() {
            return "its JSON gateway is off; set enable-grpc-gateway: true in etcd's configuration file"
        }
        if response.body.starts(with: "CommonName of client".utf8) {
            return
                "with authentication on, its JSON gateway refuses a client certificate that has a common name; "
                + "give an --etcd-certificate without CN, and --etcd-user"
        }
        guard let user = login?.user else {
            guard response.needsToken || response.says("permission denied") else { return nil }
            return "it has authentication on; give --etcd-user and --etcd-password-file"
        }
        if response.says("authentication failed") {
            return "the user '\(user)' is unknown or its password is wrong; check both"
        }
        guard response.says("permission denied") else { return nil }
        return
            "the user '\(user)' may not use the keys under \(prefix); grant its role readwrite on that prefix"
    }

    /// True when the endpoint is etcd 3.4 or later, whose gateway is at `/v3`. `/version` answers without the gateway.
    private func hasGatewayVersion() -> Bool {
        guard let (_, body) = try? http.request("\(endpoints[0])/version", timeout: EtcdGateway.timeout),
            case .string(let version)? = (try? JSONParser.parse(body.span.bytes))?["etcdserver"]
        else { return false }
        return !version.split(separator: ".").map { Int($0) ?? 0 }.lexicographicallyPrecedes([3, 4])
    }
}
