import FreshetCore
import FreshetEngine
import FreshetMedia

/// The options of every command that runs a pipeline.
struct RunOptions {
    /// Their syntax.
    static var all: [Option] {
        [
            Option(
                "stats", .text, value: "FILE",
                "write statistics as JSON: one object each second, and totals at the end ('-': standard error)"
            ).with(\.allowsEmpty, false),
            overwrite, noOverwrite,
            Option("quiet", .flag, "print only errors"),
            Option("verbose", .flag, "print every event, and every stage's counters at the end"),
            Option(
                "threads", .choice(ThreadingMode.allCases.map(\.rawValue)), value: "MODE", default: "split",
                "split: stages that may block get their own threads; shared: all on one worker thread; inline: all on "
                    + "the main thread"),
            Option("seed", .text, value: "N", "seed for all random numbers (default: a random one)"),
            Option(
                "show-pipeline", .flag,
                "print the command's pipeline file, or with --filter its stages, and exit"),
            Option(
                "dry-run", .flag, "print the stages that would run, as text for freshet run, and open nothing"
            ),
        ].grouped("General")
    }

    /// `--overwrite`.
    static var overwrite: Option {
        Option(
            "overwrite", .flag, "replace a file that exists (default: keep it; a recording goes on in NAME-2)"
        )
    }

    /// `--no-overwrite`.
    static var noOverwrite: Option { Option("no-overwrite", .flag, "fail if a file exists") }

    /// What these two say, of which `flag` tells whether one is given.
    static func policy(by flag: (String) -> Bool) throws(PipelineError) -> OutputReservation.Policy {
        do { return try .init(overwrite: flag("overwrite"), noOverwrite: flag("no-overwrite")) } catch {
            throw .usage("give --overwrite or --no-overwrite, not both")
        }
    }

    /// Where statistics go, one JSON object a second; "-" for standard error.
    var statsPath: String?
    /// True when the run says what goes as it should: in a terminal, or with `--verbose`.
    var showsStatus: Bool { Terminal.hasPerson || isVerbose }
    /// How the engine runs.
    var engine = EngineOptions()
    /// What happens to a file that exists.
    var policy = OutputReservation.Policy.keep
    /// The flags that every stage gets, if it has them.
    var stageFlags: [String] { policy == .keep ? [] : [policy == .replace ? "overwrite" : "no-overwrite"] }
    /// No progress line and no notices, only errors.
    var isQuiet = false
    /// Every event, and every stage's counters at the end.
    var isVerbose = false
    /// Print the pipeline instead of running it.
    var showsPipeline = false
    /// Print the resolved stages instead of running them.
    var isDryRun = false

    /// The options in `arguments`, except those that the pipeline has as parameters of its own.
    init(_ arguments: Arguments, beside parameters: Set<String>) throws(PipelineError) {
        func flag(_ name: String) -> Bool { !parameters.contains(name) && arguments.flag(name) }
        func text(_ name: String) -> String? { parameters.contains(name) ? nil : arguments.text(name) }
        statsPath = text("stats")
        engine.threads = text("threads").flatMap(ThreadingMode.init) ?? engine.threads
        if text("seed") != nil { engine.seed = try arguments.seed() }
        policy = try RunOptions.policy(by: flag)
        isQuiet = flag("quiet")
        isVerbose = flag("verbose")
        showsPipeline = flag("show-pipeline")
        isDryRun = flag("dry-run")
        if showsPipeline, isDryRun { throw .usage("give --dry-run or --show-pipeline, not both") }
    }
}
