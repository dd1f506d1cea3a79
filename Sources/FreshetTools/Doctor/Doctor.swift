package import FreshetCore
internal import FreshetEngine
package import FreshetNet

/// Finds why a stream does not arrive. A probe collects observations from the network; a diagnosis, which is a pure
/// function of them, names causes and remedies.
package final class Doctor {
    private let signals: SignalSource
    /// SIGINT or SIGTERM has come.
    private(set) var isInterrupted = false

    /// Takes the signals from now on; to be made before any thread.
    package init() throws(StageError) {
        do { signals = try SignalSource() } catch { throw .failure(error.message) }
    }

    /// The stream URLs in `text`, as a receiver reads them.
    package static func urls(_ text: String) throws(StageError) -> [StreamURL] {
        try ReceiveOptions.urls(text)
    }

    /// Listens at `url` for `duration`, and as long again on all interfaces if nothing comes.
    package func examine(_ url: StreamURL, for duration: Nanoseconds) throws(StageError) -> [Finding] {
        let seen: StreamObservations
        do { seen = try StreamProbe(url, doctor: self).run(for: duration) } catch {
            throw .failure(error.message)
        }
        if isInterrupted, seen.senders.isEmpty { throw Doctor.interruption }
        return StreamDiagnosis(seen).findings
    }

    /// Asks the coordinator at `url` and its stream's source, and waits `duration` for UDP answers. It does not join.
    package func examine(_ url: ControlURL, for duration: Nanoseconds) throws(StageError) -> [Finding] {
        let seen: TreeObservations
        do { seen = try TreeProbe(url: url, doctor: self).run(for: duration) } catch {
            throw .failure(error.message)
        }
        if isInterrupted { throw Doctor.interruption }
        return TreeDiagnosis(seen).findings
    }

    private static var interruption: StageError { .failure("interrupted before the check was complete") }

    /// Calls `read` whenever one of `descriptors` is readable or `timer` is due, until it returns false, `deadline` passes
    /// or a signal comes.
    func watch(
        _ descriptors: [Int32], until deadline: Instant, wakingAt timer: () -> Instant? = { nil },
        _ read: () -> Bool
    ) throws(SystemCallError) {
        var poller = try Poller()
        for number in descriptors + [signals.number] { try poller.add(number, tag: 0) }
        while !isInterrupted, MonotonicClock.now < deadline {
            _ = try poller.wait(until: min(deadline, timer() ?? deadline))
            if signals.next() != nil { isInterrupted = true }
            if !read() { return }
        }
    }
}
