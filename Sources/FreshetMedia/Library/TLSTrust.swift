import CFFmpeg
package import FreshetCore
import Glibc

/// Which TLS servers an input or output accepts.
package struct TLSTrust: Equatable, Sendable {
    /// A PEM file of the certificate authorities; "" for the system's.
    package var caFile = ""
    /// False to accept any certificate.
    package var verifies = true

    /// How a message says that a server was not accepted.
    package static let untrusted = "its certificate is not trusted or is for another host"

    /// The stage parameters `ca-file` and `insecure`.
    package static var parameters: [StageParameter] {
        [
            StageParameter(
                "ca-file", .text, default: "",
                "verify TLS certificates against the authorities in this PEM file; left out: the system's"),
            StageParameter("insecure", .flag, default: "false", "accept any TLS certificate"),
        ]
    }

    /// The system's authorities.
    package static let system = TLSTrust()

    /// FFmpeg's options for it.
    var settings: NamedValues {
        let file = caFile.isEmpty ? cffmpeg_authorities().map { String(cString: $0) } : caFile
        return [("tls_verify", verifies ? "1" : "0")] + (file.map { [("ca_file", $0)] } ?? [])
    }

    /// Fails when the file cannot be read, which FFmpeg would report as an untrusted certificate.
    func checkFile() throws(StageError) {
        if !caFile.isEmpty, access(caFile, R_OK) != 0 {
            throw .failure("cannot read \(caFile): \(FileBytes.errorText())")
        }
    }
}

extension TLSTrust {
    /// What the ``parameters`` of a stage say.
    package init(arguments: StageArguments) throws(StageError) {
        self.init(caFile: arguments.text("ca-file"), verifies: !arguments.flag("insecure"))
        if !verifies, !caFile.isEmpty {
            throw .usage(
                "\(arguments.descriptor.name): insecure checks no certificate, so ca-file has no use; "
                    + "give one of them")
        }
    }
}
