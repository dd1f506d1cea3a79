package import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import Glibc

/// Finds a relay tree's token: in an option or a URL, in a file, or in the environment.
///
/// An empty token is refused wherever it comes from: it is usually a variable that was not set, and would open the
/// stream to everybody.
package enum Token {
    /// The parameter of the tree stages that names a token file.
    static let fileParameter = StageParameter(
        "token-file", .text, default: "",
        "read the token from this file; without a token or a file, FRESHET_TOKEN is used if it is set"
    ).declaring(.tokenFile)

    /// The token called `name` ("token", "source-token" or "etcd-password"); empty when there is none.
    /// - Parameters:
    ///   - given: The values of options and URLs; empty where left out.
    ///   - file: The path of a token file; empty where left out.
    ///   - environment: Is asked for `FRESHET_TOKEN` or `FRESHET_SOURCE_TOKEN` when there is no other token.
    package static func find(
        _ name: String = "token", given: [String], file: String = "",
        environment: (String) -> String? = { getenv($0).map { String(cString: $0) } }
    ) throws(StageError) -> String {
        var tokens = given.filter { !$0.isEmpty }.map { (text: $0, origin: "the \(name)") }
        let kind = name.hasSuffix("password") ? "password" : "token"
        if !file.isEmpty {
            guard let text = try read(file, kind: kind) else {
                throw .usage("the \(kind) file \(file) is not UTF-8 text")
            }
            tokens.append((text, "the \(name) in \(file)"))
        }
        let variable = "FRESHET_" + String(name.uppercased().map { $0 == "-" ? "_" : $0 })
        if tokens.isEmpty, let text = environment(variable) { tokens.append((trimmed(text), variable)) }
        for (text, origin) in tokens {
            SafeText.learn(secret: text)
            if text.allSatisfy(\.isWhitespace) {
                throw kind == "token" ? empty(origin) : .usage("\(origin) is empty")
            }
            guard text.utf8.count <= ControlURL.tokenByteCountLimit,
                !text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F })
            else {
                throw .usage(
                    "\(origin) must be one line of text, at most \(ControlURL.tokenByteCountLimit) bytes")
            }
            if text != tokens[0].text {
                throw .usage("two different values are given for the \(name); give one")
            }
        }
        return tokens.first?.text ?? ""
    }

    fileprivate static func empty(_ origin: String) -> StageError {
        .usage("\(origin) is empty; give it a value, or leave it out if the stream is open to everybody")
    }

    /// The short text in the file or pipe at `path`, which holds a `kind` of secret; `nil` unless it is UTF-8.
    static func read(_ path: String, kind: String) throws(StageError) -> String? {
        guard let file = fopen(path, "re") else { throw unreadable(path, kind) }
        defer { fclose(file) }
        FileInUse.keep(path: path)
        var bytes = [UInt8](repeating: 0, count: 4 * ControlURL.tokenByteCountLimit)
        let count = Int(fread(&bytes, 1, bytes.count, file))
        if ferror(file) != 0 { throw unreadable(path, kind) }
        return String(validating: bytes[..<count].trimmingPrefix([0xEF, 0xBB, 0xBF]), as: UTF8.self).map(
            trimmed)
    }

    private static func unreadable(_ path: String, _ kind: String) -> StageError {
        let reason = String(cString: strerror(errno))
        return .failure("cannot read the \(kind) file \(path): \(reason)")
    }

    /// `text` without the spaces and line ends around it.
    private static func trimmed(_ text: String) -> String {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text)
    }
}

extension ControlURL {
    /// This URL with the token that ``Token`` finds beside its own, in a tree stage's `arguments` or in the environment.
    func withToken(_ arguments: StageArguments) throws(StageError) -> ControlURL {
        var url = self
        for name in ["token", "token-file"] where arguments.isGiven(name) && arguments.text(name).isEmpty {
            throw Token.empty(name)
        }
        let option = arguments.isGiven("token") ? arguments.text("token") : ""
        let file = arguments.text("token-file")
        if !file.isEmpty { try arguments.fileRule.check(file, for: .key) }
        url.token = try Token.find(given: [token, option], file: file)
        return url
    }
}
