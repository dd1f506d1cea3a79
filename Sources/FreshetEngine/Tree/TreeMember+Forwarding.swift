internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay

/// A member that gives packets to its children alone.
///
/// At live rates a relay pays for waking up with cold caches, by the code and data that it touches then. So a packet that
/// is as predicted (``HeaderPrediction``) is only forwarded; history, repair and the node are told of a run of them
/// together, before anything else is read and before anything is due.
extension TreeMember {
    /// A run ends when so many packets wait to be noted.
    static let runLength = 32
    /// The most messages that one call receives during a run.
    static let runStep = 32
    /// How long it goes on before it goes back to the loop.
    static let forwardingSpan = Nanoseconds.milliseconds(200)
    /// How long a run lasts at most: the coordinator's messages wait meanwhile.
    private static let runSpan = Nanoseconds.milliseconds(40)
    /// How long it waits for its neighbours at a time; nothing may be due meanwhile.
    private static let waitingSpan = Nanoseconds.milliseconds(5)

    /// Forwards for `span` without going back to the loop: between packets it waits in the system call that reads the
    /// next, or sleeps where the links are read at intervals. Neighbours all speak to one socket, and of the coordinator's
    /// messages it knows without a call.
    func goOnForwarding(
        for span: Nanoseconds = TreeMember.forwardingSpan, into output: inout PacketBatch,
        context: inout StageContext
    ) {
        let end = context.now + span
        while isAtEase(context), context.now < end {
            let due = upkeepDeadline ?? end
            if nextReceptionEnd(context.now) > due {
                guard batch > .zero, context.nap(until: due, isListening: false) else { return }
            }
            // After a sleep that took longer, too, reading comes first.
            if nextReceptionEnd(context.now) <= max(due, context.now) {
                let limit = min(due, context.now + TreeMember.runSpan)
                let hasHeard = forwardRun(until: limit, into: &output, context: &context)
                if !hasHeard, batch == .zero { return }
            }
            drive(context: &context)
        }
    }

    /// Nothing waits that is the loop's to see to.
    private func isAtEase(_ context: borrowing StageContext) -> Bool {
        if context.isReadable || context.isStopping || isComplete || hasLeft || refusal != nil {
            return false
        }
        return !control.hasEvent && port.reader.isDrained
    }

    /// When a ``receiveNext(context:)`` that is called at `now` is back at the latest.
    @inline(__always)
    private func nextReceptionEnd(_ now: Instant) -> Instant {
        batch > .zero ? readDeadline : now + TreeMember.waitingSpan
    }

    /// Waits for what the neighbours say next; gives how many messages came.
    @inline(__always)
    private func receiveNext(context: inout StageContext) -> Int {
        let step = TreeMember.runStep
        guard batch > .zero else {
            let count = port.await(atMost: TreeMember.waitingSpan, limit: step, pool: context.pool)
            context.now = max(context.now, port.reader.readAt)
            return count
        }
        context.now = max(context.now, MonotonicClock.sleep(until: readDeadline))
        readDeadline = context.now + batch
        return port.receive(limit: step, pool: context.pool)
    }

    /// Receives and forwards as long as all comes as predicted, `limit` at most, then takes note of it and reads what
    /// else has come. False when nobody has said anything.
    private func forwardRun(
        until limit: Instant, into output: inout PacketBatch, context: inout StageContext
    ) -> Bool {
        predict()
        var count = 0
        var other: Packet?
        repeat {
            count = receiveNext(context: &context)
            other = forwardPredicted(context: &context)
        } while other == nil && count > 0 && mayGoOn(until: limit, count, now: context.now)
        noteRun(into: &output, context: &context)
        if let other { take(other, into: &output, delivers: false, context: &context) }
        guard count > 0 else { return false }
        // What is left in a socket that is waited for is told at the next wait.
        let isDry = batch == .zero || count < TreeMember.runStep && context.pool.freeCount > 0
        readLinks(into: &output, delivers: false, isDry: isDry, context: &context)
        return true
    }

    @inline(__always)
    private func mayGoOn(until limit: Instant, _ count: Int, now: Instant) -> Bool {
        count < TreeMember.runStep && unnoted.count < TreeMember.runLength && port.reader.isDrained
            && nextReceptionEnd(now) < limit && retryDeadline == nil
    }

    /// Predicts every stripe, or none while something is other than usual.
    private func predict() {
        prediction.reset(ssrc: epoch)
        guard isAligned, epoch == node.epoch, replay.isEmpty, fanOuts.count >= node.stripeCount,
            let highest = node.highestSequence
        else { return }
        for stripe in 0..<node.stripeCount {
            guard let flow = node.steadyFlow(of: stripe), highest &- flow.next < TreeMember.jumpLimit,
                let parent = addresses[flow.link]
            else { return prediction.reset(ssrc: epoch) }
            prediction.addStripe(link: flow.link, parent: parent, next: flow.next)
        }
    }

    /// Forwards what the reader has, up to the first datagram that is not as predicted, and gives that.
    @inline(__always)
    private func forwardPredicted(context: inout StageContext) -> Packet? {
        let now = context.now
        defer { flush(now: now) }
        while !unnoted.isFull {
            guard let packet = port.reader.next(pool: context.pool) else { break }
            guard forwardIfPredicted(packet, now: now) else { return packet }
            unnoted.append(packet)
        }
        return nil
    }

    @inline(__always)
    private func forwardIfPredicted(_ packet: borrowing Packet, now: Instant) -> Bool {
        guard let match = prediction.match(packet.bytes, from: port.reader.sender) else { return false }
        packet.info.arrival = port.reader.arrival
        packet.info.departure = now
        packet.info.extendedSequence = match.sequence
        fanOuts.with(match.stripe) { $0.append(packet, now: now) }
        return true
    }

    /// Takes note of what was forwarded, each packet as of when that was. As of its arrival, a member that has fallen
    /// behind would find its parent silent.
    private func noteRun(into output: inout PacketBatch, context: inout StageContext) {
        let now = context.now
        while let packet = unnoted.popFirst() {
            context.now = packet.info.departure
            let link = prediction.link(of: node.stripe(of: packet.info.extendedSequence))
            takeMedia(
                packet, from: link, isForwarded: true, into: &output, delivers: false, context: &context)
        }
        context.now = now
    }
}
