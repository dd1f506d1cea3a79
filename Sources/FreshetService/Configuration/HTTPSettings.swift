import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetNet

/// The settings of the HTTP server beside its address: `tls` and `trusted-proxies`.
struct HTTPSettings: Sendable {
    /// `nil` without `tls`.
    private(set) var identity: TLSIdentity?
    /// The files of the certificate and the key.
    private(set) var paths: [String] = []
    let proxies: TrustedProxies

    /// Takes its members from the `service` file, and reads the files that they name.
    init(_ service: inout Settings) throws(PipelineError) {
        let subnets = try service.texts("trusted-proxies").map { setting throws(PipelineError) in
            guard let subnet = Subnet(setting.text) else {
                throw .usage(
                    "trusted-proxies has addresses or subnets such as 127.0.0.1 or 10.0.0.0/8, not '\(setting.text)'",
                    at: setting.location)
            }
            return subnet
        }
        proxies = TrustedProxies(subnets)
        guard let value = service.take("tls") else { return }
        var settings = try Settings(value, of: "tls", declared: .tls)
        let (certificate, key) = (try settings.text("certificate"), try settings.text("key"))
        try settings.finish()
        guard let certificate, let key else {
            throw .usage(
                "tls needs both certificate and key, each the path of a PEM file", at: value.location)
        }
        paths = [certificate.text, key.text]
        do { identity = try TLSIdentity(certificatePath: certificate.text, keyPath: key.text) } catch {
            throw PipelineError(error, at: value.location)
        }
    }

    /// Takes `listen` from the `service` file: `ADDRESS:PORT`, a URL, or a port of the loopback.
    static func address(in service: inout Settings, isSecure: Bool) throws(PipelineError) -> ListenAddress {
        let given = try service.value("listen") { text throws(StageError) in
            if let port = UInt16(text) { return ListenAddress(loopbackPort: Int(port), isSecure: isSecure) }
            switch URLParts.scheme(of: text) {
            case nil: return try ListenAddress((isSecure ? "https://" : "http://") + text)
            case "https" where !isSecure:
                throw .usage("listen is an https:// URL, which needs tls: { certificate, key }")
            case "http" where isSecure:
                throw .usage("listen is an http:// URL, but tls is set; write ADDRESS:PORT")
            case "http", "https": return try ListenAddress(text)
            default: throw .usage("listen must be ADDRESS:PORT, not '\(text)'")
            }
        }
        return given ?? ListenAddress(loopbackPort: 8080, isSecure: isSecure)
    }
}
