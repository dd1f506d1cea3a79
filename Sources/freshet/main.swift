import FreshetNet
import Glibc

// A pipe that nobody reads any more is an end to look into, not a signal to die of.
signal(SIGPIPE, SIG_IGN)
StandardStreams.complete()
SafeText.learn(arguments: CommandLine.arguments)
exit(CommandLineTool.run())
