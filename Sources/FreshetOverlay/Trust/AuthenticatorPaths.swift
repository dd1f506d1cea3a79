internal import FreshetCore
internal import FreshetWire

/// What a ``StreamNode`` asks its authenticator about each kind of path.
extension Authenticator {
    /// True when an RTP packet that came by direct path `path` may go on to source selection.
    func admits(
        _ bytes: RawSpan, _ header: RTPHeader, _ path: Int, _ sender: PeerAddress,
        _ direct: borrowing DirectPaths,
        context: inout StageContext
    ) -> Bool {
        let chosen = direct.paths[path].selector.sender
        if sender == chosen {
            // The source's FEC goes to the decoder, and what that recovers is checked.
            return RLCRepairHeader.isCarried(by: header)
                || admits(bytes, from: sender, as: .source, context: &context)
        }
        let isPeer =
            chosen == nil || direct.paths.count > 1 || replays.announced != nil
            || header.isRetransmission && direct.paths[path].isRepairing
        return admits(bytes, from: sender, as: isPeer ? .peer : .stranger, context: &context)
    }

    /// The RTCP of a direct path, without a BYE that does not count.
    func proven(_ packet: borrowing Packet, from sender: PeerAddress, now: Instant) -> Packet {
        var proven = packet.share()
        proven.setByteCount(
            ending.provenByteCount(of: packet.bytes, from: sender, ssrc: replays.ssrc, now: now))
        return proven
    }

    /// Learns from the coordinator which stream is the current one, and how far it has come.
    func receive(_ event: CoordinatorEvent) {
        switch event {
        case .message(.welcome(let welcome)): replays.announced = (welcome.epoch, welcome.highestSequence)
        case .message(.streamState(let state)): replays.announced = (state.epoch, state.highestSequence)
        default: break
        }
    }

    /// Counts forged BYEs, leaves a parent that has sent bad packets, and ends a stream whose BYEs were all lost.
    /// - Returns: True when a stream without a tree is over now.
    func advance(_ tree: inout TreePath?, isDrained: Bool, context: inout StageContext) -> Bool {
        if isDrained, let forged = ending.takeForged(now: context.now), tree?.node.isEnding != true {
            context.counters.add(.forged, forged.count)
            report(.bye, context: &context) {
                "a BYE from \(forged.sender) is ignored: the source has not signed the end of the stream"
            }
            offender = forged.sender
        }
        if let parent = offender.take(), tree?.distrust(parent, now: context.now) == true {
            report(.parent, context: &context) {
                "the parent \(parent) sends what the source has not signed; it is left and reported"
            }
        }
        guard ending.takeEnd(isDrained: isDrained, now: context.now) else { return false }
        if tree?.node.epoch == replays.ssrc { tree?.end() }
        return tree == nil
    }
}

extension Intake {
    /// Takes the source's 64-bit count from an authentic packet, since heartbeats and parents may lie about it.
    mutating func follow(signed bytes: RawSpan, isInTree: Bool) {
        guard let sequence = SignatureExtension(parsing: bytes)?.sequence else { return }
        guard isInTree else { return noteSourceNumber(sequence) }
        if peek(UInt16(truncatingIfNeeded: sequence)) != sequence { realign(near: sequence) }
    }
}
