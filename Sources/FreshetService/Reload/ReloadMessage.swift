import Glibc

/// What `freshet reload` and a service say to each other: one request, and its answers.
enum ReloadMessage: Equatable {
    /// Reload, if your file is this one. `identity` is empty for a file that the client cannot find.
    case request(pathDigest: String, identity: String)
    /// The file is the service's, or it is not.
    case accepted, otherFile
    /// What the service has logged as a warning or an error meanwhile.
    case warning(String)
    case reloaded(String)
    case refused(String)

    init?(_ text: String) {
        let word = text.prefix { $0 != " " }
        let rest = String(text.dropFirst(word.count + 1))
        switch word {
        case "reload":
            let digest = rest.prefix { $0 != " " }
            self = .request(pathDigest: String(digest), identity: String(rest.dropFirst(digest.count + 1)))
        case "accepted": self = .accepted
        case "other": self = .otherFile
        case "warning": self = .warning(rest)
        case "reloaded": self = .reloaded(rest)
        case "refused": self = .refused(rest)
        default: return nil
        }
    }

    var text: String {
        switch self {
        case .request(let pathDigest, let identity): "reload \(pathDigest) \(identity)"
        case .accepted: "accepted"
        case .otherFile: "other"
        case .warning(let text): "warning \(text)"
        case .reloaded(let text): "reloaded \(text)"
        case .refused(let text): "refused \(text)"
        }
    }

    /// What is the same for every path of the file at `path`; empty if there is no such file.
    static func identity(of path: String) -> String {
        var status = stat()
        return stat(path, &status) == 0 ? "\(status.st_dev):\(status.st_ino)" : ""
    }
}
