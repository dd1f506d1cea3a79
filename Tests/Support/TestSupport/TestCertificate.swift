import Foundation

/// A certificate for 127.0.0.1 that an intermediate authority has signed, made by `openssl`.
public struct TestCertificate: Sendable {
    /// The root authority's certificate, for clients.
    public let authority: String
    /// The server's certificate, and then the intermediate one.
    public let chain: String
    /// The server's key.
    public let key: String

    /// Writes files that begin with `name`, and replaces earlier ones.
    public init(_ name: String, isRSA: Bool = false, in scratch: Scratch) async throws {
        let curve = "ec -pkeyopt ec_paramgen_curve:P-256"
        let script = """
            set -e
            make() { n=$1; shift; openssl req -x509 -nodes -subj /CN=$n -keyout "$0-$n.key" -out "$0-$n.pem" "$@"; }
            make root -newkey \(curve)
            make middle -newkey \(curve) -CA "$0-root.pem" -CAkey "$0-root.key"
            make server -newkey \(isRSA ? "rsa:2048" : curve) -CA "$0-middle.pem" -CAkey "$0-middle.key" \
                -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE
            cat "$0-middle.pem" >>"$0-server.pem"
            """
        let base = scratch.file(name)
        let outcome = try await run("sh", ["-c", script, base])
        guard outcome.status == 0 else {
            throw CocoaError(.fileWriteUnknown, userInfo: ["openssl": outcome.errors])
        }
        (authority, chain, key) = (base + "-root.pem", base + "-server.pem", base + "-server.key")
    }
}
