import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetService

/// The options of `freshet coordinate` for several coordinators.
enum ClusterOptions {
    /// Their syntax.
    static var options: [Option] {
        [
            Option(
                "etcd", .text, value: "URL,…",
                "share the streams with the other coordinators that use this etcd"
            ).with(\.parameter.isList, true),
            Option(
                "advertise", .text, value: "HOST:PORT",
                "where viewers and other coordinators reach this one (default: an address of this host)"),
            Option("etcd-user", .text, value: "NAME", "user, for an etcd with authentication"),
            Option(
                "etcd-password", .text, value: "PASSWORD",
                "password of --etcd-user (default: $FRESHET_ETCD_PASSWORD)"),
            Option("etcd-password-file", .text, value: "FILE", "read --etcd-password from this file"),
            Option(
                "etcd-ca", .text, value: "FILE",
                "verify etcd with these CA certificates (PEM) (default: the system's)"),
            Option("etcd-certificate", .text, value: "FILE", "client certificate for etcd, in PEM"),
            Option("etcd-key", .text, value: "FILE", "private key of --etcd-certificate, in PEM"),
            Option(
                "etcd-prefix", .text, value: "KEY",
                "start of all keys, to keep several clusters in one etcd (default freshet/)"),
        ].map { $0.with(\.allowsEmpty, false) }.grouped("Several coordinators")
    }

    /// What was given; `nil` for a coordinator on its own.
    static func read(_ given: Arguments) throws(PipelineError) -> EtcdOptions? {
        let endpoints = given.texts("etcd")
        if endpoints.isEmpty {
            guard let other = options.first(where: { given.text($0.name) != nil }) else { return nil }
            throw .usage("coordinate: --\(other.name) needs --etcd")
        }
        if given.text("host") != nil, given.text("advertise") == nil {
            throw .usage(
                "coordinate: with --etcd, --host names all coordinators; give this one's as --advertise")
        }
        var tls = HTTPClient.TLS()
        tls.authoritiesPath = given.text("etcd-ca") ?? ""
        tls.certificatePath = given.text("etcd-certificate") ?? ""
        tls.keyPath = given.text("etcd-key") ?? ""
        var login = EtcdLogin.Given()
        login.user = given.text("etcd-user") ?? ""
        login.password = given.text("etcd-password") ?? ""
        login.passwordFile = given.text("etcd-password-file") ?? ""
        do {
            return try EtcdOptions(
                endpoints: endpoints.joined(separator: ","), tls: tls, login: login,
                prefix: given.text("etcd-prefix") ?? "freshet/", advertise: given.text("advertise") ?? "")
        } catch { throw PipelineError(error) }
    }
}
