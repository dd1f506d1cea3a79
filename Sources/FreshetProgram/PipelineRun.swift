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
        do {
            try engine.run { engine in
                if signals.isStopRequested { engine.stop() }
                reporter.tick(engine)
            }
        } catch { failure = error }
        reporter.finish(engine, hasFailed: failure != nil)
        if let failure { throw failure }
        return CommandLineTool.Status.done
    }
}
