import FreshetGateway
import FreshetNet

/// A service that runs in this network namespace, as the name of its ``ReloadSocket`` shows it.
///
/// The name has a digest of the service file's path, one of each setting that needs a restart, and a random number, so that
/// no other user can take it first.
struct RunningService {
    private static let prefix = "@freshet-serve."
    private static let digestLength = 8

    let socketName: String
    private let fields: [Substring]

    /// Those of all users.
    static var all: [RunningService] {
        UnixSocket.names(withPrefix: prefix).map {
            RunningService(socketName: $0, fields: $0.dropFirst(prefix.count).split(separator: "."))
        }
    }

    /// The name for a service that starts with `configuration`.
    static func socketName(for configuration: ServiceConfiguration) -> String {
        let settings = configuration.restartSettings.map { digest(of: $0.value) }
        let path = pathDigest(ofServiceFile: configuration.path)
        return prefix + ([path] + settings + [String(SystemRandom.next(), radix: 16)]).joined(separator: ".")
    }

    /// What stands for the service file at `path`, as it is written: links are not resolved.
    static func pathDigest(ofServiceFile path: String) -> String {
        StateFile.digest(of: StateFile.absolutePath(of: path))
    }

    private static func digest(of text: String) -> String {
        String(StateFile.digest(of: text).suffix(digestLength))
    }

    func has(pathDigest: String) -> Bool { fields.first == pathDigest[...] }

    /// A sentence for each setting of `configuration` that the service of that file cannot take in a reload.
    static func warnings(about configuration: ServiceConfiguration) -> [String] {
        let path = pathDigest(ofServiceFile: configuration.path)
        let settings = configuration.restartSettings
        // Another release may have other such settings.
        guard
            let running = all.first(where: {
                $0.has(pathDigest: path) && $0.fields.count == settings.count + 2
            })
        else { return [] }
        return zip(settings, running.fields.dropFirst()).filter { digest(of: $0.value) != $1 }.map {
            setting, _ in
            "\(setting.name) differs from the running service, which would refuse a reload; restart the service"
        }
    }
}
