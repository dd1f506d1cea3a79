internal import FreshetCore

/// Says which stages turn what one stage gives into what the next one takes, so that the stream stays right.
enum PortAdvice {
    /// The stages to put in front of `next`, which is `fed` another kind by the stages `before` it; `nil` if none help.
    static func stages(from fed: PortKinds, to next: StageDescriptor, before: [StageDescriptor]) -> String? {
        let takesStream = !PortKinds.transportStream.flowing(into: next.takes).isEmpty
        if fed.contains(.rtp) {
            guard takesStream else { return nil }
            let isInOrder = before.contains { $0.traits.contains(.reorders) || $0.makesRTP }
            return isInOrder ? "depacketize" : "reorder ! depacketize"
        }
        // New packets have no signature to check or to remove.
        guard fed != .bytes, !next.traits.contains(.needsSignatures) else { return nil }
        // A file is read as fast as it is taken, which floods a network.
        let isLiveOutput = next.role == .networkOutput || next.traits.contains(.servesHTTP)
        let isPaced = before.contains { $0.traits.contains(.paces) }
        let packetize = isLiveOutput && !isPaced ? "packetize ! pace" : "packetize"
        if next.takes.contains(.bytes) {
            return isLiveOutput ? packetize + " ! depacketize" : "remux format=ts"
        }
        if next.takes.contains(.rtp) { return packetize }
        return takesStream ? packetize + " ! depacketize" : nil
    }

    /// What to add to `stages` so that they take coded frames; `nil` if all that the frames would reach take them.
    static func forSamples(_ stages: ArraySlice<PlannedStage>, before: [StageDescriptor] = []) -> String? {
        guard let first = stages.first else { return nil }
        guard first.kind.descriptor.takes.contains(.samples) else {
            return self.stages(from: .samples, to: first.kind.descriptor, before: before).map {
                "put \($0) before \(first.name)"
            }
                ?? "\(first.name) cannot take it"
        }
        for branch in first.branches {
            if let advice = forSamples(branch[...], before: before) { return advice }
        }
        guard first.kind.output(.samples, first.arguments).contains(.samples) else { return nil }
        return forSamples(stages.dropFirst(), before: first.has(.paces) ? [first.kind.descriptor] : before)
    }
}

extension StageDescriptor {
    /// True for a stage that makes a new RTP stream of coded frames.
    var makesRTP: Bool { takes.contains(.samples) && gives == .rtp }
}
