import Glibc

/// Standard input, output and error.
enum StandardStreams {
    /// Opens /dev/null for those that the program was started without: what it opens next would take their numbers,
    /// and be written to. It is opened the other way round, so that who reads or writes there is told that it cannot.
    static func complete() {
        // In this order: what is opened gets the lowest free number.
        for number in [STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO] where fcntl(number, F_GETFD) < 0 {
            _ = open("/dev/null", number == STDIN_FILENO ? O_WRONLY : O_RDONLY)
        }
    }

    /// True when who read standard output has gone.
    static var isOutputAbandoned: Bool {
        // Asked for nothing, the system tells of a closed end alone.
        var request = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        return poll(&request, 1, 0) > 0
    }
}
