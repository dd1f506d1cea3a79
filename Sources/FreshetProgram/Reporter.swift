import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetWire

/// Shows a run to people (a progress line, reports) and to programs (`--stats`).
struct Reporter {
    private let options: RunOptions
    private let start = MonotonicClock.now
    private var statistics: StatisticsOutput?
    private var nextReport: Instant
    private var last: (at: Instant, byteCount: Int)
    private var hasProgressLine = false
    private var lines: EventLines
    private var losses = LossLog()
    private var latencyAdvice = LatencyAdvice()
    /// True until the input has been described, if that is wanted.
    private var describesInput: Bool

    /// Opens what `--stats` names.
    init(options: RunOptions, describesInput: Bool) throws(PipelineError) {
        self.options = options
        self.describesInput = describesInput && !options.isQuiet
        lines = EventLines(showsStatus: options.showsStatus)
        nextReport = start + .seconds(1)
        last = (start, 0)
        if let path = options.statsPath {
            statistics = try StatisticsOutput(path: path, policy: options.policy)
        }
    }

    /// Called now and then while the pipeline runs.
    mutating func tick(_ engine: Engine) {
        if describesInput { describeInput(RunTotals(engine.counters())) }
        show(engine.takeEvents())
        let now = MonotonicClock.now
        guard now >= nextReport else { return }
        nextReport = now + .seconds(1)
        let totals = RunTotals(engine.counters())
        let rate = bitRate(totals, now)
        writeStatistics(totals, elapsed: now - start, bitRate: rate, isFinal: false)
        if !options.isQuiet, let line = latencyAdvice.line(totals.counters, now: now) {
            endProgressLine()
            Terminal.error("freshet: \(line)")
        }
        if Terminal.hasPerson && !options.isQuiet {
            hasProgressLine = true
            let line = ProgressText.line(totals, elapsed: now - start, bitRate: rate)
            // A line that wraps could not be replaced.
            let width = Terminal.progressWidth - 1 - line.count
            Terminal.progress(line + (totals.playing.map { ProgressText.text(of: $0, width: width) } ?? ""))
        } else if !options.isQuiet, let line = losses.line(totals.counters, now: now) {
            Terminal.error("freshet: \(line)")
        }
    }

    /// Waits until the stream is on its way, so that a refusal stays the only line.
    private mutating func describeInput(_ totals: RunTotals) {
        guard describesInput, totals.byteCount > 0, let summary = totals.position?.inputSummary else {
            return
        }
        describesInput = false
        endProgressLine()
        Terminal.error("freshet: \(summary)")
    }

    private mutating func writeStatistics(
        _ totals: RunTotals, elapsed: Nanoseconds, bitRate: Int, isFinal: Bool
    ) {
        guard statistics != nil else { return }
        var writer = JSONWriter()
        writer.object { writer in
            totals.write(elapsed: elapsed, bitRate: bitRate, isFinal: isFinal, into: &writer)
            totals.health?.write(into: &writer)
            if !isFinal { totals.playing?.write(showing: SafeText.line, into: &writer) }
        }
        statistics?.write(String(decoding: writer.bytes, as: UTF8.self))
    }

    private mutating func bitRate(_ totals: RunTotals, _ now: Instant) -> Int {
        defer { last = (now, totals.byteCount) }
        let duration = max(1, (now - last.at).count)
        return Int(Int128(totals.byteCount - last.byteCount) * 8_000_000_000 / Int128(duration))
    }

    private mutating func show(_ events: [StageEventReport]) {
        if options.isQuiet { return }
        for line in lines.lines(for: events) {
            endProgressLine()
            Terminal.error("freshet: \(line)")
        }
    }

    private mutating func endProgressLine() {
        if hasProgressLine { Terminal.progress("") }
        hasProgressLine = false
    }

    /// Called once when the pipeline has ended.
    mutating func finish(_ engine: Engine, hasFailed: Bool) {
        show(engine.takeEvents())
        endProgressLine()
        let stages = engine.counters()
        let totals = RunTotals(stages)
        if !hasFailed { describeInput(totals) }
        let elapsed = MonotonicClock.now - start
        let rate = Int(Int128(totals.byteCount) * 8_000_000_000 / Int128(max(1, elapsed.count)))
        writeStatistics(totals, elapsed: elapsed, bitRate: rate, isFinal: true)
        if options.isVerbose {
            for stage in stages { Terminal.error(ProgressText.line(stage)) }
        }
        if Terminal.hasPerson && !options.isQuiet {
            Terminal.error(ProgressText.line(totals, elapsed: elapsed, bitRate: rate))
        }
        if options.showsStatus, !options.isQuiet,
            let errors = totals.health?.counts.text(of: { _ in true })
        {
            Terminal.error("freshet: TR 101 290 errors: \(errors)")
        }
        if !options.isQuiet, let line = LossLog.summary(totals.counters) {
            Terminal.error("freshet: \(line)")
        }
    }
}
