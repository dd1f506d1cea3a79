internal import CCurl
package import FreshetCore

/// Makes blocking HTTP and HTTPS requests with libcurl. Belongs to one thread.
package final class HTTPClient {
    /// How servers and the client are authenticated. Each text is empty where it is not wanted.
    package struct TLS: Sendable {
        /// A PEM file of authorities, instead of the system's.
        package var authoritiesPath = ""
        /// The client's certificate in PEM.
        package var certificatePath = ""
        /// Its private key in PEM.
        package var keyPath = ""
        /// The SHA-256 of the server's public key. It replaces the authorities.
        package var pin: [UInt8] = []

        /// The system's authorities, and no client certificate.
        package init() {}
    }

    /// Bytes of a response at most.
    package static let responseByteCountLimit = 16 << 20

    private let client: OpaquePointer
    private var body: [UInt8] = []

    /// A client without connections.
    package init(_ tls: TLS) throws(ControlError) {
        var message = [CChar](repeating: 0, count: 512)
        let pin = tls.pin.isEmpty ? "" : "sha256//" + Base64.encode(tls.pin)
        // One C string with the four texts, each ended by a zero.
        let texts = [tls.authoritiesPath, tls.certificatePath, tls.keyPath, pin]
        let opened = texts.joined(separator: "\0").withCString { start in
            let at = (0..<4).map { index in start + texts[..<index].reduce(0) { $0 + $1.utf8.count + 1 } }
            return ccurl_open(
                ccurl_tls(authorities: at[0], certificate: at[1], key: at[2], pin: at[3]), &message, 512)
        }
        guard let opened else {
            throw .failure("cannot load libcurl (install libcurl4): \(String(terminated: message))")
        }
        client = opened
    }

    deinit { ccurl_close(client) }

    /// Posts `json` to `url`, or gets `url` without it. `authorization` is the value of that header.
    package func request(
        _ url: String, json: String? = nil, authorization: String? = nil, timeout: Nanoseconds
    ) throws(ControlError) -> (status: Int, body: [UInt8]) {
        defer { body = [] }
        let receiver: ccurl_receiver = { owner, bytes, count in
            let client = Unmanaged<HTTPClient>.fromOpaque(owner).takeUnretainedValue()
            client.body.append(contentsOf: UnsafeRawBufferPointer(start: bytes, count: count))
            return client.body.count <= HTTPClient.responseByteCountLimit ? 1 : 0
        }
        let owner = Unmanaged.passUnretained(self).toOpaque()
        let header = authorization.map { "Authorization: " + $0 }
        let status = ccurl_request(client, url, json, header, Int(timeout.count / 1_000_000), receiver, owner)
        guard status >= 0 else { throw .failure(String(cString: ccurl_error(client))) }
        return (Int(status), body)
    }
}

/// Base64 with the standard alphabet and padding (RFC 4648 §4).
package enum Base64 {
    /// `bytes` as text.
    package static func encode(_ bytes: [UInt8]) -> String {
        let text = String(Base64URL.encode(bytes).map { $0 == "-" ? "+" : $0 == "_" ? "/" : $0 })
        return text + String(repeating: "=", count: (4 - text.utf8.count % 4) % 4)
    }

    /// The bytes that `text` spells; `nil` when it is no base64.
    package static func decode(_ text: String) -> [UInt8]? {
        Base64URL.decode(Substring(text.prefix { $0 != "=" }.map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 }))
    }
}
