import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetService
import Glibc

/// The program: finds the command and turns every error into one sentence and an exit status.
enum CommandLineTool {
    /// The exit status: done, could not go on, wrong usage.
    enum Status {
        static let done: Int32 = 0
        static let failure: Int32 = 1
        static let usage: Int32 = 2
        /// A recording was written, and has a gap.
        static let incomplete: Int32 = 3
    }

    /// The program's version.
    static let version = "0.6.0"
    /// What the program is.
    static let description =
        "Freshet sends one live MPEG-TS stream to many viewers: by IP multicast, by RIST, or through a relay tree in "
        + "which viewers forward to viewers. It repairs packet loss with NACK-based retransmission and FEC, and plays "
        + "out through a jitter buffer."
    /// The environment variables that it reads.
    static let environment: [(term: String, text: String)] = [
        ("COLUMNS", "the width of help, in place of the terminal's"),
        ("FRESHET_API_TOKEN", "the token for changes through the API of serve, where its file gives none"),
        ("FRESHET_ETCD_PASSWORD", "the password for etcd, where no option or URL gives one"),
        ("FRESHET_TOKEN", "a relay tree's access token, where no option or URL gives one"),
        ("FRESHET_SOURCE_TOKEN", "the second token of a stream's sender, where no option or URL gives one"),
        (
            "XDG_STATE_HOME",
            "a coordinator keeps its key and certificate in freshet/ there (default ~/.local/state)"
        ),
    ]

    /// Runs the command that the program's arguments name.
    static func run() -> Int32 {
        do {
            try StageRegistry().checkNames()
            let words = try words()
            guard let first = words.first else {
                Terminal.offer(HelpCommands.overview(for: STDERR_FILENO) + "\n", to: STDERR_FILENO)
                return Status.usage
            }
            if words == ["-h"] {
                Terminal.printOwn(HelpCommands.overview(for: STDOUT_FILENO, length: .short))
                return Status.done
            }
            let name = ["--help": "help", "-h": "help", "--version": "version"][first] ?? first
            return try Command.named(name).run(Array(words.dropFirst()))
        } catch {
            show(error)
            return error.kind == .usage ? Status.usage : Status.failure
        }
    }

    /// Tells the user of `error`.
    static func show(_ error: PipelineError) {
        Terminal.error((Journal.isStandardError ? Journal.errorPrefix : "") + "freshet: \(error)")
    }

    /// The program's arguments. One that is not UTF-8 is refused: repaired, it would name another file.
    private static func words() throws(PipelineError) -> [String] {
        let words = CommandLine.arguments
        for (index, word) in words.enumerated().dropFirst() {
            if let bytes = CommandLine.unsafeArgv[index], String(validatingCString: bytes) == nil {
                throw .usage("the argument '\(word)' is not UTF-8; rename the file, or use a link to it")
            }
        }
        return Array(words.dropFirst())
    }
}

extension PipelineError {
    /// An error of the control channel as one of the command line.
    init(_ error: ControlError) { self.init(error.isUsage ? .usage : .failure, error.message) }
}
