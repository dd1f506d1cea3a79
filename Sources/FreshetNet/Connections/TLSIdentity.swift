import CTLS
package import FreshetCore

/// The certificate chain and private key of an HTTPS server, read and checked.
package final class TLSIdentity: @unchecked Sendable {
    // Safe to share: it never changes, and OpenSSL counts the references to it atomically.
    let context: OpaquePointer

    /// Reads two PEM files, which may be the same. The server's certificate comes first in the chain.
    package init(certificatePath: String, keyPath: String) throws(StageError) {
        var message = [CChar](repeating: 0, count: 1024)
        guard let context = ctls_server_context(certificatePath, keyPath, &message, message.count) else {
            throw .failure(String(terminated: message))
        }
        self.context = context
    }

    deinit { ctls_context_close(context) }

    /// The Unix seconds between which the certificate is valid.
    package var validity: (start: Int64, end: Int64) {
        var start: Int64 = 0
        var end: Int64 = 0
        ctls_context_validity(context, &start, &end)
        return (start, end)
    }

    /// True when a browser takes the certificate for that of `host`.
    package func isFor(host: String) -> Bool { ctls_context_is_for(context, host) }
}
