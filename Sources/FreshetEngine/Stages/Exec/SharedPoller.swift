internal import FreshetCore
internal import FreshetNet

/// Watches the pipes and sockets of the programs that one stage starts, one after the other. The engine asks a stage only
/// once what to wait for.
final class SharedPoller {
    private let poller: Poller

    init() throws(StageError) {
        do { poller = try Poller() } catch { throw .failure(error.description) }
    }

    /// Readable when a descriptor is ready.
    var number: Int32 { poller.number }

    /// Watches `descriptor` until it is closed: for space if it `isWritten`, and otherwise for data.
    func add(_ descriptor: Int32, isWritten: Bool = false) throws(StageError) {
        do {
            try poller.add(descriptor, tag: 0, reading: !isWritten, writing: isWritten)
        } catch { throw .failure(error.description) }
    }
}
