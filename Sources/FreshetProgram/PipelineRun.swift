import FreshetCore
import FreshetEngine

/// One run of a pipeline from the command line: signals, progress, statistics, reports.
struct PipelineRun {
    private let pipeline: Pipeline
    private let options: RunOptions

    /// A run of `pipeline`.
    init(_ pipeline: Pipeline, options: RunOptions) {
        self.pipeline = pipeline
        self.options = options
    }

    /// Runs to the end, or until a signal; a second signal ends the process at once.
    func run() throws(PipelineError) -> Int32 {
        let signals = try StopSignals()
        var engineOptions = options.engine
        engineOptions.reportsStatus = options.showsStatus
        let engine = try Engine(pipeline, options: engineOptions)
        // After the engine: the statistics file is checked against the stages' files.
        var reporter = try Reporter(options: options, describesInput: pipeline.name == "send")
        try engine.watch(signals.number)
        try signals.listen()
        var failure: PipelineError?
        var isStopped = false
        do {
            try engine.run { engine in
                if signals.isStopRequested {
                    isStopped = true
                    engine.stop()
                }
                reporter.tick(engine)
            }
        } catch { failure = error }
        reporter.finish(engine, hasFailed: failure != nil)
        let gaps = engine.counters().first?.gaps
        let verdicts = gaps?.verdicts ?? []
        // What was recorded before the source failed is good.
        if let failure {
            guard gaps?.hasSourceFailed == true, !verdicts.isEmpty else { throw failure }
            CommandLineTool.show(failure)
        }
        for verdict in verdicts where !verdict.isWhole || !options.isQuiet {
            Terminal.error("freshet: \(verdict.line)")
        }
        if !isStopped, verdicts.contains(where: { !$0.isWhole }) { return CommandLineTool.Status.incomplete }
        return failure == nil ? CommandLineTool.Status.done : CommandLineTool.Status.failure
    }
}
