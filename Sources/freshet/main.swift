import FreshetMedia
import FreshetNet
import Glibc

// A pipe that nobody reads any more is an end to look into, not a signal to die of.
signal(SIGPIPE, SIG_IGN)
StandardStreams.complete()
SafeText.learn(arguments: CommandLine.arguments)
let exitStatus = CommandLineTool.run()
// An output's thread may still be in a name lookup or in libsrt, whose destructors must not run under it.
if ProtocolOutput.isInUse {
    fflush(nil)
    _exit(exitStatus)
}
exit(exitStatus)
