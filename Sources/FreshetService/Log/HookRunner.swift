import FreshetCore
import FreshetEngine
import Glibc

/// Runs hook commands through the shell. Values go into the environment, never into the command.
///
/// The hooks of one channel run one after another, in order. Nothing waits for them. A hook that passes its timeout
/// gets SIGTERM and then SIGKILL, with its whole process group. What a hook leaves in the background runs until the
/// service ends.
final class HookRunner {
    private struct Hook {
        let command: String
        let channel: String
        let event: String
        let values: [String: String]
    }

    private struct Process {
        let child: ChildProcess
        let hook: Hook
        let began: Instant
        /// When the group gets SIGKILL; `nil` before SIGTERM.
        var killDeadline: Instant?
    }

    /// Hooks that run at once, without the slow ones.
    private static let quickLimit = 16
    /// A hook that has run this long is slow, and no longer keeps others from starting.
    private static let slowInterval = Nanoseconds.seconds(2)
    /// Hooks that run at once, with the slow ones.
    static let runningLimit = 128
    /// For each channel, so that a hook that hangs costs no other channel its hooks.
    private static let waitingLimit = 256
    private static let defaultTimeout = Nanoseconds.seconds(30)
    /// A hook for a finished file may upload it.
    private static let defaultSegmentTimeout = Nanoseconds.seconds(3600)
    /// From SIGTERM to SIGKILL.
    private static let killTimeout = Nanoseconds.seconds(5)
    /// A `stop` hook may send its notification in the background, just before the service ends.
    private static let backgroundTimeout = Nanoseconds.seconds(5)
    /// The log is told when hooks of other channels have delayed a hook for this long.
    private static let delayWarningInterval = Nanoseconds.seconds(5)

    /// How long a hook may run; zero for no limit, `nil` for the defaults.
    var timeout: Nanoseconds?
    private let log: (ServiceLog.Level, _ message: String, _ channel: String) -> Void
    private var waiting: [Hook] = []
    private var running: [Process] = []
    /// Hooks that have exited and left processes running, and until when a service that stops waits for those.
    private var background: [(child: ChildProcess, deadline: Instant)] = []
    private var isBackgroundAwaited = false
    /// Since when the limits have kept hooks from starting, and whether that was logged.
    private var delay: (began: Instant, isLogged: Bool)?

    init(log: @escaping (ServiceLog.Level, _ message: String, _ channel: String) -> Void) { self.log = log }

    convenience init(log: ServiceLog) { self.init { log.write($0, $1, channel: $2) } }

    /// True when no hook runs or waits, and what hooks have left in the background has had its time.
    var isIdle: Bool { running.isEmpty && waiting.isEmpty && !isBackgroundAwaited }

    /// Queues `command` for `event` of `channel`. Each of `values` becomes the variable `FRESHET_` + its name.
    func add(_ command: String, channel: String, event: String, _ values: [String: String]) {
        guard waiting.count(where: { $0.channel == channel }) < HookRunner.waitingLimit else {
            return log(.warning, "the \(event) hook is skipped: too many hooks wait", channel)
        }
        waiting.append(Hook(command: command, channel: channel, event: event, values: values))
    }

    /// Collects the hooks that have ended, stops those past their timeout, and starts those whose turn it is.
    func advance(to now: Instant) {
        running = running.compactMap { supervise($0, at: now) }
        background.removeAll { $0.child.hasGroupEnded() }
        isBackgroundAwaited = background.contains { now < $0.deadline }
        var busy = Set(running.map(\.hook.channel))
        while let index = waiting.firstIndex(where: { !busy.contains($0.channel) }) {
            let quickCount = running.count { now - $0.began < HookRunner.slowInterval }
            guard quickCount < HookRunner.quickLimit, running.count < HookRunner.runningLimit else {
                return noteDelay(of: waiting[index], at: now)
            }
            let hook = waiting.remove(at: index)
            busy.insert(hook.channel)
            start(hook, at: now)
        }
        delay = nil
    }

    /// `process` as it is now; `nil` when it is over.
    private func supervise(_ process: Process, at now: Instant) -> Process? {
        var process = process
        let hook = process.hook
        if let deadline = process.killDeadline {
            // The shell's children may outlive it.
            if process.child.hasGroupEnded() { return nil }
            guard now >= deadline else { return process }
            process.killDeadline = .distantFuture
            process.child.signal(SIGKILL)
            log(.warning, "the \(hook.event) hook did not end at SIGTERM and is killed", hook.channel)
            return process
        }
        if let status = process.child.reap() {
            background.append((process.child, now + HookRunner.backgroundTimeout))
            let end = status & 0x7F == 0 ? "status \(status >> 8 & 0xFF)" : "signal \(status & 0x7F)"
            log(status == 0 ? .debug : .warning, "the \(hook.event) hook ended with \(end)", hook.channel)
            return nil
        }
        let limit =
            timeout
            ?? (hook.event == "segment" ? HookRunner.defaultSegmentTimeout : HookRunner.defaultTimeout)
        if limit > .zero, now - process.began >= limit {
            process.child.signal(SIGTERM)
            process.killDeadline = now + HookRunner.killTimeout
            let milliseconds = limit.count / 1_000_000
            let text = milliseconds % 1000 == 0 ? "\(milliseconds / 1000) s" : "\(milliseconds) ms"
            log(
                .warning,
                "the \(hook.event) hook timed out after \(text) and is stopped; if it needs longer, raise hook-timeout",
                hook.channel)
        }
        return process
    }

    private func noteDelay(of hook: Hook, at now: Instant) {
        let (began, isLogged) = delay ?? (now, false)
        let isLong = now - began >= HookRunner.delayWarningInterval
        delay = (began, isLong)
        guard isLong, !isLogged else { return }
        log(
            .warning, "the \(hook.event) hook is delayed: \(running.count) hooks of other channels still run",
            hook.channel)
    }

    private func start(_ hook: Hook, at now: Instant) {
        var values = hook.values
        (values["EVENT"], values["CHANNEL"]) = (hook.event, hook.channel)
        var variables = values.map { "FRESHET_\($0)=\($1)" }
        variables += ChildProcess.ownEnvironment.filter { text in
            !(["API_TOKEN"] + values.keys).contains { text.hasPrefix("FRESHET_\($0)=") }
        }
        do throws(StageError) {
            let child = try ChildProcess(["/bin/sh", "-c", hook.command], environment: variables)
            running.append(Process(child: child, hook: hook, began: now))
        } catch { log(.warning, "the \(hook.event) hook failed: \(error)", hook.channel) }
    }
}
