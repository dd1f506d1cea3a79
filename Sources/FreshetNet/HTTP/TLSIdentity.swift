import CHTTPServer
package import FreshetCore

/// The certificate chain and private key of an HTTPS server, read and checked.
package final class TLSIdentity: @unchecked Sendable {
    // Safe to share: it never changes, and OpenSSL counts the references to it atomically.
    let context: OpaquePointer

    /// Reads two PEM files, which may be the same. The server's certificate comes first in the chain.
    package init(certificatePath: String, keyPath: String) throws(StageError) {
        var message = [CChar](repeating: 0, count: 1024)
        guard let context = chttp_tls_open(certificatePath, keyPath, &message, message.count) else {
            throw .failure(ControlHub.text(message))
        }
        self.context = context
    }

    deinit { chttp_tls_close(context) }
}
