import FreshetEngine
import FreshetMedia
import FreshetNet
import Glibc

/// The `freshet` program, for a package that builds it with stages of its own.
public enum Freshet {
    /// Runs the command that the process's arguments name, and exits with its status.
    ///
    /// Every stage that is linked into the executable can be used in pipelines, filters and channels.
    public static func main() -> Never {
        // A write to a closed pipe must fail, and not kill the process.
        signal(SIGPIPE, SIG_IGN)
        StandardStreams.complete()
        SafeText.learn(arguments: CommandLine.arguments)
        let exitStatus = CommandLineTool.run()
        ProcessGroups.endAll()
        // An output's thread may still be in a name lookup or in libsrt, whose destructors must not run under it.
        if ProtocolOutput.isInUse {
            fflush(nil)
            _exit(exitStatus)
        }
        exit(exitStatus)
    }
}
