import FreshetCore
import FreshetEngine
import FreshetMedia
import FreshetNet
import Glibc

/// Asks the person at the terminal before `freshet record` replaces a recording.
enum OverwriteQuestion {
    /// `--overwrite`.
    static var option: Option {
        Option("overwrite", .flag, "replace an existing file without asking on a terminal")
    }

    /// Throws unless the person agrees to replace each file of `pipeline` that is not empty.
    static func ask(about pipeline: Pipeline) throws(PipelineError) {
        guard canAsk else { return }
        for stage in pipeline.stages.flattened where stage.has(.records) {
            guard let options = try? RecordStage.options(stage.arguments),
                case let byteCount = Recorder.replacedByteCount(by: options), byteCount > 0
            else { continue }
            let size = RecordedFile.sizeText(byteCount)
            Terminal.write(
                SafeText.line("\(options.path) exists and has \(size). Replace it? [y/N]") + " ",
                to: STDERR_FILENO)
            let answer = readLine()
            if answer == nil { Terminal.write("\n", to: STDERR_FILENO) }
            guard ["y", "yes"].contains(answer?.filter { !$0.isWhitespace }.lowercased()) else {
                throw PipelineError(
                    .failure, "\(options.path) is kept; record to another file, or give --overwrite")
            }
        }
    }

    /// A shell's own background job can be brought to the foreground for its answer. That of a script cannot.
    private static var canAsk: Bool {
        guard isatty(STDIN_FILENO) == 1, Terminal.hasPerson else { return false }
        return [-1, getpgrp()].contains(tcgetpgrp(STDIN_FILENO)) || getpgrp() == getpid()
    }
}
