import CTLS
import FreshetCore
import Glibc

/// The key and the certificate that a ``ControlServer`` shows, in PEM files, and the pin that join URLs carry.
public struct ControlCertificate: Equatable, Sendable {
    /// The file of the certificate, and of those that vouch for it behind it.
    public var certificatePath: String
    /// The file of its private key.
    public var keyPath: String
    /// SHA-256 of the public key (SubjectPublicKeyInfo): 32 bytes.
    public var pin: [UInt8]
    /// What stood in the key's file: that may be renewed while this one is in use.
    private let secret: [UInt8]

    /// The certificate in `certificatePath` with the key in `keyPath`, which must belong to this user or to root.
    public init(certificatePath: String, keyPath: String) throws(ControlError) {
        try self.init(certificatePath: certificatePath, keyPath: keyPath, trustsRoot: true)
    }

    private init(certificatePath: String, keyPath: String, trustsRoot: Bool) throws(ControlError) {
        self.certificatePath = certificatePath
        self.keyPath = keyPath
        secret = try ControlCertificate.read(KeyFile.open(keyPath, trustsRoot: trustsRoot), path: keyPath)
        let text =
            try certificatePath == keyPath
            ? secret
            : ControlCertificate.read(open(certificatePath, O_RDONLY | O_CLOEXEC), path: certificatePath)
        var pin = [UInt8](repeating: 0, count: 32)
        var message = [CChar](repeating: 0, count: 256)
        let status = text.withUnsafeBytes { bytes in
            ctls_certificate_pin(
                bytes.assumingMemoryBound(to: CChar.self).baseAddress!, bytes.count, &pin, &message, 256)
        }
        if status != 0 {
            throw .failure("cannot use the certificate \(certificatePath): \(String(terminated: message))")
        }
        self.pin = pin
    }

    /// The certificate kept in `directory`, made there when there is none: an EC P-256 key signed by itself, good for a
    /// hundred years, readable by nobody else. The key and `directory` must belong to this user.
    public static func kept(in directory: String) throws(ControlError) -> ControlCertificate {
        let path = keptPath(in: directory)
        if access(path, F_OK) != 0 { try make(path, in: KeyFile.resolve(directory)) }
        return try ControlCertificate(certificatePath: path, keyPath: path, trustsRoot: false)
    }

    /// The file of the certificate and key that are kept in `directory`.
    package static func keptPath(in directory: String) -> String { "\(directory)/coordinator.pem" }

    /// Where a program of this user keeps its state: `$XDG_STATE_HOME/freshet`, or `~/.local/state/freshet`; without
    /// a home, `/var/tmp/freshet-UID`.
    public static var stateDirectory: String {
        if let path = getenv("XDG_STATE_HOME").map({ String(cString: $0) }), path.hasPrefix("/") {
            return "\(path)/freshet"
        }
        let home = getenv("HOME").map { String(cString: $0) } ?? ""
        if !home.isEmpty { return "\(home)/.local/state/freshet" }
        // A key that this user keeps in the folder shared by all users stays valid.
        let shared = "/var/tmp/.local/state/freshet"
        guard let descriptor = try? KeyFile.open(keptPath(in: shared), trustsRoot: false) else {
            return "/var/tmp/freshet-\(geteuid())"
        }
        close(descriptor)
        return shared
    }

    /// A key for something else, from the private key and `label`: 16 bytes as two numbers. The same for the same files,
    /// as they were when this was made.
    public func derivedKey(label: String) throws(ControlError) -> (low: UInt64, high: UInt64) {
        var digest = [UInt8](repeating: 0, count: 32)
        let bytes = Array(label.utf8) + [0] + secret
        guard ctls_sha256(bytes, bytes.count, &digest) == 0 else {
            throw .failure("libcrypto cannot make a hash")
        }
        func word(_ start: Int) -> UInt64 {
            digest[start..<start + 8].reduce(0) { $0 << 8 | UInt64($1) }
        }
        return (word(0), word(8))
    }

    private static func make(_ path: String, in directory: String) throws(ControlError) {
        try makeDirectory(directory)
        _ = try KeyFile.resolve(path)
        try KeyFile.checkFolder(directory, key: path, trustsRoot: false)
        var text = [CChar](repeating: 0, count: 8_192)
        var message = [CChar](repeating: 0, count: 256)
        let count = ctls_certificate_make(&text, text.count, &message, message.count)
        guard count > 0 else { throw .failure(String(terminated: message)) }
        // Written aside and then linked: two programs or threads that start at once end up with one key.
        let aside = "\(path).\(SystemRandom.next())"
        unlink(aside)
        let descriptor = open(aside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure("cannot write the certificate \(aside)") }
        let written = write(descriptor, text, count)
        let status = fsync(descriptor)
        close(descriptor)
        defer { unlink(aside) }
        guard written == count, status == 0 else { throw failure("cannot write the certificate \(aside)") }
        if link(aside, path) != 0, errno != EEXIST {
            throw failure("cannot keep the certificate as \(path)")
        }
    }

    private static func makeDirectory(_ directory: String) throws(ControlError) {
        var path = directory.hasPrefix("/") ? "" : "."
        for part in directory.split(separator: "/") {
            path += "/\(part)"
            if mkdir(path, 0o700) != 0, errno != EEXIST, access(path, F_OK) != 0 {
                throw failure("cannot make the directory \(path) for the certificate")
            }
        }
    }

    private static func failure(_ what: String) -> ControlError {
        .failure("\(what): \(Errno(errno)); give one with --certificate FILE --key FILE")
    }

    /// Reads and closes `descriptor`, the result of opening `path`.
    private static func read(_ descriptor: Int32, path: String) throws(ControlError) -> [UInt8] {
        guard descriptor >= 0 else { throw .failure("cannot read \(path): \(Errno(errno))") }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 262_144)
        let count = Glibc.read(descriptor, &bytes, bytes.count)
        guard count > 0 else { throw .failure("cannot read \(path): it is empty, or no file") }
        return Array(bytes.prefix(count))
    }
}
