internal import FreshetCore
internal import FreshetWire

/// Recognises a sender that repeats the source's packets, as a relay does whose output comes back to its input.
///
/// Such copies are dropped before their sender can become the source. A packet that has not come before is no copy, so a
/// redundant sender of the same stream still takes over when the source fails.
struct EchoFilter {
    private static let senderLimit = 8
    /// The longest loop. After so long without progress, a known number is that of a restarted source.
    private static let delayLimit = Nanoseconds.seconds(5)

    /// What a packet is.
    enum Verdict { case original, echo, firstEcho }

    /// One packet that comes again and again is a stray. So a sender is named at its second sequence number.
    private struct Sender {
        let address: PeerAddress
        let firstNumber: UInt16
        var isNamed = false
    }

    private var senders: [Sender] = []
    private var lastEcho: Instant?

    /// True if an echo has come lately.
    func isActive(at now: Instant) -> Bool { lastEcho.map { now - $0 < Self.delayLimit } ?? false }

    /// True if `sender` has sent an echo. It may also bring a packet that the source's path has lost.
    func hasEchoed(_ sender: PeerAddress) -> Bool { senders.contains { $0.address == sender && $0.isNamed } }

    /// Judges a packet of `sender`, which `selector` has not chosen.
    mutating func judge(
        _ header: RTPHeader, from sender: PeerAddress, at arrival: Instant, _ selector: SourceSelector,
        _ intake: borrowing Intake
    ) -> Verdict {
        guard intake.hasSource, header.sourceSSRC == intake.ssrc,
            intake.hasCome(intake.peek(header.sequenceNumber)),
            let progress = intake.lastProgress, arrival - progress < Self.delayLimit
        else { return .original }
        let index = senders.firstIndex { $0.address == sender }
        // Only a sender beside a live source is an echo. One that follows it may be the source at a new address.
        guard index != nil || selector.sender != nil && !selector.isSilent(arrival) else { return .original }
        lastEcho = arrival
        guard let index else {
            if senders.count < Self.senderLimit {
                senders.append(Sender(address: sender, firstNumber: header.sequenceNumber))
            }
            return .echo
        }
        guard !senders[index].isNamed, header.sequenceNumber != senders[index].firstNumber else {
            return .echo
        }
        senders[index].isNamed = true
        return .firstEcho
    }
}
