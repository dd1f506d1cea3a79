import FreshetCore
import FreshetEngine

extension PipelineCommand {
    /// `given` with each `sap:TITLE` among the operands replaced by the announced URL; `nil` when a signal ends the wait.
    func resolvingAnnounced(
        _ arguments: Arguments, options: RunOptions
    ) throws(PipelineError) -> [(name: String, text: String)]? {
        var given = given(in: arguments)
        for (index, (name, text)) in given.enumerated() {
            guard description.details[name]?.isLocation == true, description.positionalNames.contains(name),
                SAPSource.isOne(text)
            else { continue }
            if options.isDryRun {
                throw .usage("--dry-run does not listen for '\(text)'; give the URL that freshet list shows")
            }
            let signals = try Signals()
            do throws(StageError) {
                let source = try SAPSource(text)
                if !options.isQuiet {
                    Terminal.error("freshet: waiting for the announcement of '\(source.title)'")
                }
                let waitsForEver = arguments.flag("stay") || arguments.flag("reconnect")
                let timeout =
                    arguments.duration("timeout") ?? (waitsForEver ? .zero : SAPSource.defaultTimeout)
                let url = try source.resolve(timeout: timeout) {
                    (try? signals.wait(until: $1, orFor: $0)) ?? true
                }
                guard let url else { return nil }
                if !options.isQuiet { Terminal.error("freshet: '\(source.title)' is \(url)") }
                given[index].text = url
            } catch { throw PipelineError(error, at: nil) }
        }
        return given
    }
}
