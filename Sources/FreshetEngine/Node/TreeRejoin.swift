internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay

/// Keeps a tree member running across the end of its stream: each stream gets a ``NodeDriver`` of its own.
///
/// A loop registers a stage's descriptors once, so it is given two pollers that watch the driver of the moment.
struct TreeRejoin: ~Copyable {
    /// When to join again; `nil` while there is a driver.
    private(set) var deadline: Instant?
    /// What the next driver continues.
    private(set) var predecessor: StreamNode.Predecessor?
    private let media: Poller
    private let control: Poller
    private var backOff = BackOff()
    /// A coordinator has admitted this member. Until then a failure is the command's, and ends the run.
    private var wasAdmitted: Bool
    private var lastFailure: String?

    init(wasAdmitted: Bool) throws(StageError) {
        self.wasAdmitted = wasAdmitted
        do throws(SystemCallError) {
            let first = try Poller()
            let second = try Poller()
            media = consume first
            control = consume second
        } catch { throw .failure(error.message) }
    }

    /// Stands for ``NodeDriver/pollDescriptor``.
    var pollDescriptor: Int32 { media.number }
    /// Stands for ``NodeDriver/controlDescriptor``.
    var controlDescriptor: Int32 { control.number }

    /// `driver` has just been made.
    mutating func watch(_ driver: NodeDriver, context: inout StageContext) throws(StageError) {
        do throws(SystemCallError) {
            if driver.pollDescriptor >= 0 { try media.add(driver.pollDescriptor, tag: 0) }
            try control.add(driver.controlDescriptor, tag: 0)
        } catch { throw .failure(error.message) }
        deadline = nil
        context.isReadable = true
        context.isControlReadable = true
    }

    /// Runs `driver` for one turn; false when it is done and is to be released.
    mutating func run(
        _ driver: NodeDriver, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        do throws(StageError) {
            try driver.run(into: &output, context: &context)
            if driver.node.tree?.isAdmitted == true { wasAdmitted = true }
            guard driver.node.awaitsNextStream, try driver.finish(into: &output, context: &context) else {
                return true
            }
            backOff.reset()
            lastFailure = nil
            deadline = context.now
        } catch {
            // The timeout ends the run; joining again would only meet it again.
            if driver.node.hasEnded, !driver.node.awaitsNextStream { throw error }
            try retry(after: error, context: &context)
        }
        predecessor = driver.node.asPredecessor
        context.isReadable = false
        context.isControlReadable = false
        return false
    }

    /// Joining has failed: says why, once, and sets the time of the next attempt.
    mutating func retry(after error: StageError, context: inout StageContext) throws(StageError) {
        guard wasAdmitted else { throw error }
        if error.message != lastFailure { context.report(.notice("\(error.message); trying again")) }
        lastFailure = error.message
        deadline = context.now + backOff.next(&context.random)
    }
}
