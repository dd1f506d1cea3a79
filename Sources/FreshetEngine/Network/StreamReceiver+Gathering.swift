internal import FreshetCore
internal import FreshetNet

/// A turn of the receiver: what there is, and what comes while nothing behind it is in a hurry.
extension StreamReceiver {
    /// Reads what has come, as far as there is room for it.
    func process(into output: inout PacketBatch, context: inout StageContext) throws(StageError) {
        try read(into: &output, context: &context)
        if context.gatherInterval != .zero, !output.isEmpty, context.now != gatheredAt {
            try gather(into: &output, context: &context)
        }
    }

    /// Something is due: what has come until now must be read before it is judged.
    func advance(context: inout StageContext) {
        if options.batch != .zero { context.isReadable = true }
    }

    /// From one read to the next, where that is done at intervals. When nobody is asked for anything, packets that are
    /// gathered may as well wait in the socket, for as long as a gigabit line takes to fill half of it.
    func readInterval(_ context: borrowing StageContext) -> Nanoseconds {
        guard isAlone else { return options.batch }
        let filling = Nanoseconds(Int64(paths[0].media.bufferByteCount / 2) * 8)
        return max(options.batch, min(filling, context.gatherInterval))
    }

    /// Goes on reading for a while, each packet as it comes or at intervals, without going back to the loop for it: once
    /// a turn.
    private func gather(into output: inout PacketBatch, context: inout StageContext) throws(StageError) {
        let end = context.now + context.gatherInterval
        let isAlone = isAlone
        while mayWait(output, context), context.now < end {
            if options.batch != .zero {
                guard let due = nextDeadline, due < end, context.nap(until: due, isListening: !isAlone) else {
                    break
                }
                advance(context: &context)
            } else if isAlone {
                let (limit, span) = (output.freeCount, context.gatherInterval)
                guard paths[0].await(limit: limit, atMost: span, context: &context) else { break }
            } else {
                guard context.awaitMore(until: min(end, nextDeadline ?? end)) else { break }
            }
            try read(into: &output, context: &context)
        }
        // Of a packet that is still there the loop knows: it came after the socket was last read dry.
        gatheredAt = context.now
    }

    /// Nobody is asked for anything, and nobody asks: media alone is to be heard at once.
    private var isAlone: Bool {
        mediaPoller == nil && !(repair?.isActive ?? false) && !(paths[0].member?.isActive ?? false)
    }

    /// Everything has been read, and there is room for more.
    private func mayWait(_ output: borrowing PacketBatch, _ context: borrowing StageContext) -> Bool {
        !output.isFull && !context.isReadable && !context.isControlReadable && !context.isSourceFinished
            && !context.isStopping && paths.allSatisfy { $0.reader.isDrained }
    }
}
