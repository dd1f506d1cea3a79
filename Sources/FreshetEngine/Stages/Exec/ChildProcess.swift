package import FreshetCore
internal import Glibc

/// A program in a process group of its own. When dropped, it is ended, and with it what it has started.
package final class ChildProcess {
    private let pid: pid_t
    /// The status of `waitpid`, once ``reap()`` has found that the program has exited.
    private(set) var exitStatus: Int32?
    private var isKilled = false
    /// The group has no members any more, so another process may have its number.
    private var isGroupGone = false

    /// Starts the first of `words`, with no signal blocked. `input`, `output` and `errors` become its standard streams, and
    /// it keeps the descriptors `inheriting` under their numbers. Without `environment` it gets that of this process.
    package init(
        _ words: [String], input: Int32? = nil, output: Int32? = nil, errors: Int32? = nil,
        inheriting: [Int32] = [], environment: [String]? = nil
    ) throws(StageError) {
        ChildProcess.keepExitStatuses()
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        if let input {
            posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO)
        } else {
            // A terminal stops who reads it from another process group than its own.
            posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        }
        if let output { posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO) }
        if let errors { posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO) }
        // A descriptor that is duplicated onto itself stays open in the program.
        for number in inheriting { posix_spawn_file_actions_adddup2(&actions, number, number) }
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var none = sigset_t()
        sigemptyset(&none)
        posix_spawnattr_setsigmask(&attributes, &none)
        var ours = sigset_t()
        sigemptyset(&ours)
        for signal in [SIGINT, SIGTERM, SIGPIPE] { sigaddset(&ours, signal) }
        posix_spawnattr_setsigdefault(&attributes, &ours)
        posix_spawnattr_setpgroup(&attributes, 0)
        posix_spawnattr_setflags(
            &attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP))
        var arguments: [UnsafeMutablePointer<CChar>?] = words.map { strdup($0) }
        arguments.append(nil)
        defer { for argument in arguments { free(argument) } }
        let variables = (environment ?? []).map { strdup($0) } + [nil]
        defer { for variable in variables { free(variable) } }
        var pid: pid_t = 0
        let status = variables.withUnsafeBufferPointer { variables in
            posix_spawnp(
                &pid, words[0], &actions, &attributes, arguments,
                environment == nil ? UnsafePointer(environ) : variables.baseAddress)
        }
        if status != 0 {
            throw .failure("the program \(words[0]) cannot be started (\(String(cString: strerror(status))))")
        }
        for end in [input, output].compactMap({ $0 }) { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        self.pid = pid
        ProcessGroups.add(pid)
    }

    deinit {
        if !isGroupGone { ProcessGroups.end([pid]) }
    }

    /// A process inherits that SIGCHLD is ignored. The kernel would then discard the exit status of each child.
    private static func keepExitStatuses() {
        var action = sigaction()
        sigaction(SIGCHLD, nil, &action)
        let handler = unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
        if handler == unsafeBitCast(SIG_IGN, to: Int.self) { Glibc.signal(SIGCHLD, SIG_DFL) }
    }

    /// Returns the status of `waitpid` once the program has exited. It is 0 if other code has reaped the program.
    package func reap() -> Int32? {
        var status: Int32 = 0
        if exitStatus == nil, waitpid(pid, &status, WNOHANG) != 0 { exitStatus = status }
        return exitStatus
    }

    /// True when the program has exited, and so has everything that it started in its group.
    package func hasGroupEnded() -> Bool {
        if isGroupGone { return true }
        guard reap() != nil else { return false }
        // A killed orphan stays in the group until its new parent reaps it, which may never happen.
        if ProcessGroups.hasMembers(pid), !isKilled { return false }
        ProcessGroups.remove(pid)
        isGroupGone = true
        return true
    }

    /// Sends the signal `number` to the program and to what it has started.
    package func signal(_ number: Int32) {
        guard !isGroupGone else { return }
        kill(-pid, number)
        if number == SIGKILL { isKilled = true }
    }

    /// The variables of this process, each as `NAME=value`.
    package static var ownEnvironment: [String] {
        var variables: [String] = []
        while let entry = environ[variables.count] { variables.append(String(cString: entry)) }
        return variables
    }

    /// What the `status` of `waitpid` says about the program `name`; `nil` if that has ended well.
    static func failure(of name: String, status: Int32) -> String? {
        if status & 0x7F != 0 { return "\(name) was killed by signal \(status & 0x7F)" }
        return status >> 8 != 0 ? "\(name) exited with status \(status >> 8)" : nil
    }

    /// True for the `status` of a program that a user or the desktop has ended by a signal, which is no crash.
    static func wasAskedToEnd(_ status: Int32) -> Bool { [SIGHUP, SIGINT, SIGTERM].contains(status & 0x7F) }
}
