package import FreshetCore
internal import Glibc

/// Starts programs.
package enum ChildProcess {
    /// Starts the first of `words` in a process group of its own, with no signal blocked. `input` and `output` become its
    /// standard input and output. Without `environment` it gets that of this process.
    package static func spawn(
        _ words: [String], input: Int32? = nil, output: Int32? = nil, environment: [String]? = nil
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
}
