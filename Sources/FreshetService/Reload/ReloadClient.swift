import FreshetCore
package import FreshetEngine
import FreshetNet
import Glibc

/// `freshet reload`: finds the services that run a file, has them reload it, and waits for the result.
package struct ReloadClient {
    /// Less than the 90 s after which systemd ends a reload without a reason.
    private static let resultTimeout = Nanoseconds.seconds(60)
    /// How long a service that was started with another path may take to say that it has the same file.
    private static let otherPathTimeout = Nanoseconds.seconds(3)

    private let path: String
    private let pathDigest: String
    private let warn: (String) -> Void

    /// A client for the service file at `path`, which gives the service's warnings to `warn`.
    package init(path: String, warn: @escaping (String) -> Void) {
        self.path = path
        pathDigest = RunningService.pathDigest(ofServiceFile: path)
        self.warn = warn
    }

    /// Returns what each service has changed. Throws if there is none, or if one has not reloaded.
    package func reload() throws(PipelineError) -> [String] {
        var results: [Result<String, PipelineError>] = []
        var obstacle: String?
        let services = RunningService.all
        for hasPath in [true, false] where results.isEmpty {
            for service in services where service.has(pathDigest: pathDigest) == hasPath {
                switch connect(to: service) {
                case .success(let socket):
                    if let result = ask(socket, hasPath: hasPath) { results.append(result) }
                case .failure(let error):
                    if hasPath { obstacle = error.message }
                }
            }
        }
        if results.isEmpty { throw PipelineError(.failure, obstacle ?? absence) }
        let changes = results.compactMap { try? $0.get() }
        for case .failure(let error) in results {
            let share = "\(changes.count) of the \(results.count) services that run \(path) reloaded; "
            throw PipelineError(.failure, (results.count > 1 ? share : "") + error.message)
        }
        return changes
    }

    private var absence: String {
        guard access(path, F_OK) == 0 else { return "cannot find \(path): \(Errno(errno))" }
        let whose = geteuid() == 0 ? "" : " of this user"
        return
            "no service\(whose) runs \(path); start it, or give the file that freshet serve was started with"
    }

    private func connect(to service: RunningService) -> Result<UnixSocket, PipelineError> {
        func failure(_ text: String) -> Result<UnixSocket, PipelineError> {
            .failure(PipelineError(.failure, "the service of \(path) \(text)"))
        }
        do {
            let socket = try UnixSocket.connect(to: service.socketName)
            guard geteuid() == 0 || socket.peerUser == geteuid() else {
                return failure("is another user's; run this as that user, or as root")
            }
            return .success(socket)
        } catch {
            let isOlder = [ECONNREFUSED, EPROTOTYPE].contains(error.code)
            return failure(
                isOlder ? "is an older release; restart it, or send it SIGHUP" : "cannot be reached: \(error)"
            )
        }
    }

    /// `nil` when the service has another file.
    private func ask(_ socket: UnixSocket, hasPath: Bool) -> Result<String, PipelineError>? {
        let start = MonotonicClock.now
        socket.send(
            ReloadMessage.request(pathDigest: pathDigest, identity: ReloadMessage.identity(of: path)).text)
        var isAccepted = false
        while true {
            let timeout = hasPath || isAccepted ? ReloadClient.resultTimeout : ReloadClient.otherPathTimeout
            let problem: String
            switch socket.receive(until: start + timeout) {
            case .text(let text):
                switch ReloadMessage(text) {
                case .accepted: isAccepted = true
                case .otherFile: return nil
                case .warning(let line): warn(line)
                case .reloaded(let line): return .success(line)
                case .refused(let line): return .failure(PipelineError(.failure, line))
                case .request, nil: break
                }
                continue
            case .end where isAccepted || hasPath: problem = "has ended during the reload; see its log"
            case .timeout where isAccepted || hasPath:
                problem =
                    "has not answered within \(timeout.count / 1_000_000_000) s, and may reload later; see its log"
            case .end, .timeout: return nil
            }
            return .failure(PipelineError(.failure, "the service of \(path) \(problem)"))
        }
    }
}
