import FreshetCore
import FreshetNet
import Synchronization

/// Sends systemd's keep-alives from a thread of its own, while no event loop of the service hangs.
///
/// A loop that waits for a disk does not hang: a restart would not make the disk faster, and would end all other channels.
final class Watchdog: Sendable {
    /// What the kernel says about a thread.
    enum Activity {
        /// It runs, is stopped, or waits for a lock or a pipe.
        case other
        /// It waits in a system call that can be interrupted, such as a read from a network file system.
        case systemCall
        /// It waits for a block device, or for a frozen file system.
        case disk

        /// Reads the texts of a thread's files `stat` and `wchan`.
        init(stat: String, waitChannel: String) {
            // The thread's name stands in parentheses before the state, and may have any character.
            switch stat.split(separator: ")").last?.split(separator: " ").first {
            case "D": self = .disk
            case "S"
            where !["futex", "pipe", "fifo", "wait_for_partner"].contains(where: waitChannel.contains):
                self = .systemCall
            default: self = .other
            }
        }

        init(ofThread id: Int32) {
            let folder = "/proc/self/task/\(id)/"
            self.init(
                stat: KernelFile.text(of: folder + "stat"), waitChannel: KernelFile.text(of: folder + "wchan")
            )
        }
    }

    /// That of the service's thread, which must answer it in each turn.
    let service = LivenessProbe()
    private let others = Mutex<[LivenessProbe]>([])

    /// Starts the thread, which lasts as long as the process; `nil` without `WatchdogSec`.
    init?(_ manager: ServiceManager) {
        guard let timeout = manager.watchdogTimeout else { return nil }
        service.answer()
        let interval = min(timeout / 4, .seconds(2))
        let thread = LoopThread(name: "freshet-watch") { [self] in
            while true {
                let now = MonotonicClock.now
                // The service's thread turns once a second.
                if !hangs(since: now - .seconds(2)) { manager.keepAlive() }
                _ = service.ask(at: now)
                _ = MonotonicClock.sleep(until: now + interval)
            }
        }
        guard let thread else { return nil }
        thread.detach()
    }

    /// From now on, watches the loops of `probes` too.
    func watch(_ probes: [LivenessProbe]) { others.withLock { $0 = probes } }

    private func hangs(since time: Instant) -> Bool {
        let silent = ([service] + others.withLock { $0 }).compactMap(\.silence).filter { $0.start < time }
        if silent.isEmpty { return false }
        // The others may be waiting for a lock of the thread that waits for the disk.
        if silent.contains(where: { $0.threadID.map(Activity.init(ofThread:)) == .systemCall }) {
            return false
        }
        return !KernelFile.numbers(in: "/proc/self/task").contains { Activity(ofThread: $0) == .disk }
    }
}
