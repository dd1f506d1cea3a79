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

    /// Why the files of `stage` cannot be used, if it has any.
    static func problem(of stage: PlannedStage) -> String? {
        guard !stage.text(ifAny: "tls-certificate").isEmpty else { return nil }
        do { _ = try TLSFiles(stage.arguments, isSecure: true)?.read() } catch { return error.message }
        return nil
    }

    func read() throws(StageError) -> TLSIdentity {
        try TLSIdentity(certificatePath: certificatePath, keyPath: keyPath)
    }
}
