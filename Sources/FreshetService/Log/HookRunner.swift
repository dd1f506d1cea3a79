import FreshetCore
import FreshetEngine
import Glibc

/// Runs hook commands through the shell. Values go into the environment, never into the command.
///
/// The hooks of one channel run one after another, in order. Nothing waits for them.
final class HookRunner {
    private struct Hook {
        let command: String
        let channel: String
        let event: String
        let values: [String: String]
    }

    private static let runningLimit = 16
    /// For each channel, so that a hook that hangs costs no other channel its hooks.
    private static let waitingLimit = 256

    private let log: ServiceLog
    private var waiting: [Hook] = []
    private var running: [(process: pid_t, hook: Hook)] = []

    init(log: ServiceLog) { self.log = log }

    /// True when no hook runs or waits.
    var isIdle: Bool { running.isEmpty && waiting.isEmpty }

    /// Queues `command` for `event` of `channel`. Each of `values` becomes the variable `FRESHET_` + its name.
    func add(_ command: String, channel: String, event: String, _ values: [String: String]) {
        guard waiting.count(where: { $0.channel == channel }) < HookRunner.waitingLimit else {
            return log.write(.warning, "the \(event) hook is skipped: too many hooks wait", channel: channel)
        }
        waiting.append(Hook(command: command, channel: channel, event: event, values: values))
    }

    /// Collects the hooks that have ended, and starts those whose turn it is.
    func advance() {
        running.removeAll { process, hook in
            var status: Int32 = 0
            if waitpid(process, &status, WNOHANG) == 0 { return false }
            let end = status & 0x7F == 0 ? "status \(status >> 8 & 0xFF)" : "signal \(status & 0x7F)"
            log.write(
                status == 0 ? .debug : .warning, "the \(hook.event) hook ended with \(end)",
                channel: hook.channel)
            return true
        }
        while running.count < HookRunner.runningLimit,
            let index = waiting.firstIndex(where: { hook in
                !running.contains { $0.hook.channel == hook.channel }
            })
        {
            start(waiting.remove(at: index))
        }
    }

    private func start(_ hook: Hook) {
        var values = hook.values
        (values["EVENT"], values["CHANNEL"]) = (hook.event, hook.channel)
        var variables = values.map { "FRESHET_\($0)=\($1)" }
        var entry = environ
        while let text = entry.pointee.map({ String(cString: $0) }) {
            let isOwn = (["API_TOKEN"] + values.keys).contains { text.hasPrefix("FRESHET_\($0)=") }
            if !isOwn { variables.append(text) }
            entry += 1
        }
        do throws(StageError) {
            running.append(
                (try ChildProcess.spawn(["/bin/sh", "-c", hook.command], environment: variables), hook))
        } catch { log.write(.warning, "the \(hook.event) hook failed: \(error)", channel: hook.channel) }
    }
}
