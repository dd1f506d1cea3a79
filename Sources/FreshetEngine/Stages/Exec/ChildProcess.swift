package import FreshetCore
internal import Glibc

/// Starts and ends programs.
package enum ChildProcess {
    /// Starts the first of `words` in a process group of its own, with no signal blocked. `input`, `output` and `errors`
    /// become its standard streams, and it keeps the descriptors `inheriting` under their numbers. Without `environment` it
    /// gets that of this process.
    package static func spawn(
        _ words: [String], input: Int32? = nil, output: Int32? = nil, errors: Int32? = nil,
        inheriting: [Int32] = [], environment: [String]? = nil
    ) throws(StageError) -> Int32 {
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
        return pid
    }

    /// The variables of this process, each as `NAME=value`.
    package static var ownEnvironment: [String] {
        var variables: [String] = []
        while let entry = environ[variables.count] { variables.append(String(cString: entry)) }
        return variables
    }

    /// Ends a program and what it has started, by force after a second.
    static func terminate(_ pid: pid_t) {
        kill(-pid, SIGTERM)
        var status: Int32 = 0
        var waited = 0
        while waitpid(pid, &status, WNOHANG) == 0 && waited < 200 {
            usleep(5000)
            waited += 1
        }
        if waited == 200 {
            kill(-pid, SIGKILL)
            waitpid(pid, &status, 0)
        }
    }

    /// What the `status` of `waitpid` says about the program `name`; `nil` if that has ended well.
    static func failure(of name: String, status: Int32) -> String? {
        if status & 0x7F != 0 { return "\(name) was killed by signal \(status & 0x7F)" }
        return status >> 8 != 0 ? "\(name) exited with status \(status >> 8)" : nil
    }

    /// True for the `status` of a program that a user or the desktop has ended by a signal, which is no crash.
    static func wasAskedToEnd(_ status: Int32) -> Bool { [SIGHUP, SIGINT, SIGTERM].contains(status & 0x7F) }
}
