internal import FreshetCore
internal import FreshetNet

/// The certificate and key files that `http-serve` names.
struct TLSFiles {
    private let certificatePath: String
    private let keyPath: String

    /// The files in `arguments`, which HTTPS needs and plain HTTP refuses; `nil` for plain HTTP.
    init?(_ arguments: StageArguments, isSecure: Bool) throws(StageError) {
        (certificatePath, keyPath) = (arguments.text("tls-certificate"), arguments.text("tls-key"))
        guard isSecure else {
            if certificatePath.isEmpty, keyPath.isEmpty { return nil }
            throw .usage("http-serve: tls-certificate and tls-key need an https:// URL as listen")
        }
        if certificatePath.isEmpty || keyPath.isEmpty {
            throw .usage("http-serve: an https:// URL needs both tls-certificate and tls-key")
        }
    }

    /// Why the files in `arguments` cannot be used, if there are any.
    static func problems(_ arguments: StageArguments) -> [String] {
        guard !arguments.text("tls-certificate").isEmpty else { return [] }
        do { _ = try TLSFiles(arguments, isSecure: true)?.read() } catch { return [error.message] }
        return []
    }

    func read() throws(StageError) -> TLSIdentity {
        try TLSIdentity(certificatePath: certificatePath, keyPath: keyPath)
    }
}
