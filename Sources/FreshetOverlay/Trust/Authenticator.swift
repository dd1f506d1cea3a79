package import FreshetCore
package import FreshetWire

/// Lets through the packets that a stream's signer has made, and no old ones. Counts and reports the others.
///
/// A packet that matches the hash link of an authentic one costs a hash. Any other costs a signature check. So each packet
/// is judged when it comes, whatever was lost before it.
package final class Authenticator {
    /// Whose packets are taken.
    package struct Configuration: Sendable {
        /// The signer's key.
        package var verifier: any SignatureVerifier
        /// Packets that were signed longer ago are dropped; zero: no limit.
        package var maximumAge: Nanoseconds

        /// The limit of a receiver that has no coordinator to name the current stream.
        package static var usualMaximumAge: Nanoseconds { .seconds(300) }

        /// Packets of `verifier`, up to `maximumAge` old.
        package init(_ verifier: any SignatureVerifier, maximumAge: Nanoseconds) {
            (self.verifier, self.maximumAge) = (verifier, maximumAge)
        }
    }

    /// What the sender of a packet is to this node.
    package enum Role {
        /// A parent in the tree, or a backup parent.
        case parent
        /// The chosen source of a direct path, or a part of this program.
        case source
        /// A sender that may have a copy of any packet: a group member that repairs, or another path.
        case peer
        /// Anybody else. It must bring new packets.
        case stranger
    }

    /// The kinds of notices.
    enum Topic: Hashable {
        case dropped(DetailCounter)
        case bye, parent
    }

    private static let linkCount = 8192
    /// Between two notices of one kind: a flood must not fill a log.
    private static let noticeInterval = Nanoseconds.seconds(60)

    var replays = ReplayGuard()
    var ending: EndProof
    /// A parent that is to be left.
    var offender: PeerAddress?
    private let configuration: Configuration
    /// By sequence number: the link of an authentic packet, whether or not that has come yet.
    private var links = [HashLink](repeating: HashLink(), count: Authenticator.linkCount)
    private var failures = FailureLimit()
    private var quietUntil: [Topic: Instant] = [:]

    /// An authenticator for a receiver that waits for missing packets during `latency`.
    package init(_ configuration: Configuration, latency: Nanoseconds) {
        self.configuration = configuration
        ending = EndProof(latency: latency)
    }

    /// True when the RTP packet `bytes` is authentic and current. It may be a duplicate. `sender` is `nil` for a packet
    /// that this program has computed or passed on.
    package func admits(
        _ bytes: RawSpan, from sender: PeerAddress?, as role: Role, context: inout StageContext
    )
        -> Bool
    {
        guard let signed = SignatureExtension(parsing: bytes) else {
            return reject(.unsigned, sender, role, context: &context) { "have no signature" }
        }
        let excess = excessAge(of: signed)
        let isReplay =
            excess != nil
            || replays.isReplay(
                signed, role: role, now: context.now, ownClock: configuration.verifier.unixSeconds)
        let digest = configuration.verifier.digest(of: bytes)
        if digest.link != links[slot(signed.sequence)] {
            let (address, isFeeding) = (
                sender ?? Authenticator.ownAddress, role == .parent || role == .source
            )
            guard failures.allows(address, isFeeding: isFeeding, now: context.now) else {
                context.counters.add(isReplay ? DetailCounter.replayed : .forged)
                return false
            }
            context.counters.add(.signatureChecks)
            let isSigned = configuration.verifier.isSigned(bytes, digest: digest)
            if !isSigned || isReplay || replays.contains(signed) {
                failures.charge(address, isFeeding: isFeeding, now: context.now)
            }
            guard isSigned else {
                return reject(.forged, sender, role, context: &context) {
                    "are altered, or signed with another key than signer="
                }
            }
        }
        guard !isReplay else {
            return reject(.replayed, sender, role, context: &context) {
                if let excess {
                    return "were signed \(excess) s ago; if a clock is wrong, set it or raise max-age="
                }
                guard let lag = replays.lag(of: signed) else { return "are replayed" }
                return "are replayed, or the source's clock was set back by \(lag) s; "
                    + "in that case wait so long, or restart this receiver"
            }
        }
        replays.see(signed)
        links[slot(signed.sequence)] = digest.link
        if signed.link != HashLink() { links[slot(signed.sequence &+ Int64(signed.stride))] = signed.link }
        return true
    }

    /// Remembers that the admitted packet `bytes` is taken into the stream; false when it was before.
    package func note(_ bytes: RawSpan, now: Instant) -> Bool {
        guard let signed = SignatureExtension(parsing: bytes) else { return false }
        if replays.beginsStream(signed) { ending.reset() }
        guard replays.insert(signed, now: now) else { return false }
        if signed.flags.contains(.isEnd) { ending.noteEnd(signed.sequence, now: now) }
        return true
    }

    private static var ownAddress: PeerAddress { PeerAddress(high: 0, low: 0, port: 0) }

    private func slot(_ sequence: Int64) -> Int { Int(sequence & Int64(Authenticator.linkCount - 1)) }

    /// The age of a packet in seconds, if that is too much.
    private func excessAge(of signed: SignatureExtension) -> Int64? {
        guard configuration.maximumAge > .zero else { return nil }
        let age = configuration.verifier.unixSeconds - Int64(signed.clock)
        return age > configuration.maximumAge.count / 1_000_000_000 ? age : nil
    }

    /// Counts a bad packet, and now and then says what is wrong. Always false.
    @inline(never)
    private func reject(
        _ counter: DetailCounter, _ sender: PeerAddress?, _ role: Role, context: inout StageContext,
        _ fault: () -> String
    ) -> Bool {
        context.counters.add(counter)
        if role == .parent, let sender, failures.blame(sender, now: context.now) { offender = sender }
        report(.dropped(counter), context: &context) {
            "packets\(sender.map { " from \($0)" } ?? "") are dropped: they \(fault())"
        }
        return false
    }

    /// Reports `text`, unless something about `topic` was reported a short while ago.
    func report(_ topic: Topic, context: inout StageContext, _ text: () -> String) {
        guard context.now >= quietUntil[topic] ?? context.now else { return }
        quietUntil[topic] = context.now + Authenticator.noticeInterval
        context.report(.notice(text()))
    }
}
