package import FreshetCore
package import FreshetTrust
package import FreshetMedia
internal import Glibc
internal import Synchronization

/// The files of `freshet keys`. Each is one line: a word for its kind and version, a space, and 32 bytes in base64url.
package enum KeyFiles {
    private enum Kind: String, CaseIterable {
        case key, secret

        var label: String { "freshet-\(rawValue)-v1" }
    }

    /// A pipe can be read only once, and several stages need the signing key.
    private static let pipes = Mutex<[String: String]>([:])

    /// The signing key in the file at `path`.
    package static func key(at path: String, rule: FileRule) throws(StageError) -> KeyPair {
        KeyPair(seed: try read(.key, at: path, rule), try Sodium())
    }

    /// The public half of the signing key in the file at `path`.
    package static func signer(at path: String, rule: FileRule) throws(StageError) -> SignerKey {
        SignerKey(try key(at: path, rule: rule), try Sodium())
    }

    /// The secret in the file at `path`; `nil` when `path` is empty.
    static func secret(at path: String, rule: FileRule) throws(StageError) -> StreamSecret? {
        path.isEmpty ? nil : StreamSecret(try read(.secret, at: path, rule), try Sodium())
    }

    /// Why the key, secret and token files of `stage` cannot be used. Pipes are left unread.
    package static func problems(of stage: PlannedStage) -> [String] {
        let kinds: [StageParameter.Traits] = [.signingKeyFile, .streamSecretFile, .tokenFile, .secretFile]
        return kinds.flatMap { kind in
            stage.arguments.texts(declared: kind).compactMap { problem(of: kind, at: $0) }
        }
    }

    private static func problem(of kind: StageParameter.Traits, at path: String) -> String? {
        var status = stat()
        if stat(path, &status) == 0, status.st_mode & S_IFMT != S_IFREG { return nil }
        do throws(StageError) {
            switch kind {
            case .tokenFile: _ = try Token.find(given: [], file: path)
            case .signingKeyFile: _ = try read(.key, at: path, .unrestricted)
            case .streamSecretFile: _ = try read(.secret, at: path, .unrestricted)
            default:
                if access(path, R_OK) != 0 {
                    return "cannot read \(path): \(String(cString: strerror(errno)))"
                }
            }
        } catch { return error.message }
        return nil
    }

    /// Writes `name.key` and `name.secret`, readable by this user alone: both or neither, and never over a file.
    package static func make(_ name: String) throws(StageError) {
        let sodium = try Sodium()
        var made: [String] = []
        for kind in Kind.allCases {
            let path = "\(name).\(kind.rawValue)"
            let line = "\(kind.label) \(sodium.encode(sodium.randomBytes(32)))\n"
            let file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
            if file >= 0 { made.append(path) }
            defer { if file >= 0 { close(file) } }
            if file >= 0, write(file, line, line.utf8.count) == line.utf8.count, fsync(file) == 0 { continue }
            let message =
                errno == EEXIST
                ? "\(path) exists and is never replaced; choose another name"
                : "cannot write \(path): \(String(cString: strerror(errno)))"
            for path in made { unlink(path) }
            throw .failure(message)
        }
    }

    private static func read(_ kind: Kind, at path: String, _ rule: FileRule) throws(StageError) -> [UInt8] {
        try rule.check(path, for: .key)
        let words = try text(at: path, kind).split(whereSeparator: \.isWhitespace).map(String.init)
        if words.count == 2, words[0] == kind.label, let bytes = try Sodium().decode(words[1], byteCount: 32)
        {
            return bytes
        }
        let other = Kind.allCases.first { $0 != kind && $0.label == words.first }
        let found = other.map { "is a .\($0.rawValue) file" } ?? "is damaged, or not from 'freshet keys'"
        throw .failure("\(path) \(found); give the .\(kind.rawValue) file")
    }

    private static func text(at path: String, _ kind: Kind) throws(StageError) -> String {
        try pipes.withLock { pipes throws(StageError) in
            if let text = pipes[path] { return text }
            let text = try Token.read(path, kind: kind.rawValue) ?? ""
            var status = stat()
            if stat(path, &status) == 0, status.st_mode & S_IFMT != S_IFREG { pipes[path] = text }
            return text
        }
    }
}
