internal import FreshetCore
internal import FreshetWire

/// Keeps one source of those that send to the same address: the first, until it falls silent.
///
/// A source is who sends (address and port) and, with RTP, its SSRC. Another one's packets are dropped and it is reported
/// once a minute. When the chosen source has been silent for eight times its longest pause of late, at least 100 ms and at
/// most 2 s, the next one with a valid packet takes its place: a new epoch. Until then a packet of the old one may still
/// come, and two sources that took turns would tear the stream apart.
///
/// A source that sends again within 2 s of being replaced had not gone: it is chosen again, and from then on may be silent
/// for 2 s. Whoever fills the pauses of another gains no more than the first.
struct SourceSelector {
    /// The shortest silence after which another source may take over.
    static let silenceFloor = Nanoseconds.milliseconds(100)
    /// The longest silence after which another source may take over, and how long the one before may then come back.
    static let silenceCeiling = Nanoseconds.seconds(2)
    /// Longer pauses are not told apart: eight times this is ``silenceCeiling``.
    private static var pauseCeiling: Nanoseconds { .milliseconds(250) }

    /// Another source is reported once a minute, and others at most once a second.
    private static let newsInterval = Nanoseconds.seconds(60)

    private(set) var sender: PeerAddress?
    private(set) var ssrc: UInt32 = 0
    private(set) var lastArrival = Instant.zero
    /// More than one packet of the chosen stream has come.
    private(set) var hasRepeated = false
    /// The longest time between two packets of late: it shrinks by a sixteenth of the time that passes.
    private var longestPause = Nanoseconds.milliseconds(20)
    /// When the source was chosen, if it was marked as a repair then: it may be a member that repairs another's stream.
    private var chosenByRepairAt: Instant?
    /// The chosen source has come back after it was replaced.
    private var isIntermittent = false
    /// The source that another took the place of, and when.
    private var replaced: (sender: PeerAddress, ssrc: UInt32, at: Instant)?
    private var lastNews: (sender: PeerAddress, at: Instant)?

    /// True when the packet is the chosen source's: the quick answer for nearly every packet.
    @inline(__always)
    mutating func isChosen(_ sender: PeerAddress, _ ssrc: UInt32, _ arrival: Instant) -> Bool {
        guard ssrc == self.ssrc, sender == self.sender else { return false }
        let pause = min(max(.zero, arrival - lastArrival), SourceSelector.pauseCeiling)
        longestPause = max(pause, longestPause - pause / 16)
        lastArrival = max(lastArrival, arrival)
        hasRepeated = true
        return true
    }

    /// Makes this sender the chosen source at `arrival`; its packets from `start` on are taken.
    /// `isRepair` says that its SSRC is marked as a repair's.
    mutating func choose(
        _ sender: PeerAddress, _ ssrc: UInt32, _ arrival: Instant, isRepair: Bool, since start: Instant
    ) {
        let (isOriginal, isBack) = (isOriginal(ssrc, isRepair: isRepair), isBack(sender, ssrc, arrival))
        isIntermittent = isBack
        chosenByRepairAt = isRepair ? arrival : nil
        if isBack || isOriginal {
            replaced = nil
        } else if let former = self.sender, former != sender, !awaitsReturn(arrival) {
            replaced = (former, self.ssrc, arrival)
        }
        hasRepeated = self.sender != nil && ssrc == self.ssrc || isBack
        self.sender = sender
        self.ssrc = ssrc
        lastArrival = start
    }

    /// True when a valid packet of this sender would make it the chosen source.
    func admits(_ sender: PeerAddress, _ ssrc: UInt32, _ arrival: Instant, isRepair: Bool) -> Bool {
        self.sender == nil || isBack(sender, ssrc, arrival) || isOriginal(ssrc, isRepair: isRepair)
            || isSilent(arrival)
    }

    /// Who joins a group may hear a member's repair before the source itself. A sender that goes on for longer is a source
    /// with an odd SSRC, and the one with the even SSRC is its echo.
    func isOriginal(_ ssrc: UInt32, isRepair: Bool) -> Bool {
        guard let chosenByRepairAt, lastArrival - chosenByRepairAt < SourceSelector.silenceFloor else {
            return false
        }
        return !isRepair && ssrc == self.ssrc
    }

    /// True for the source that was replaced a moment ago.
    func isBack(_ sender: PeerAddress, _ ssrc: UInt32, _ arrival: Instant) -> Bool {
        replaced.map { $0.sender == sender && $0.ssrc == ssrc } ?? false && awaitsReturn(arrival)
    }

    /// True for a sender that was not reported within the last while: forged packets must not fill a log.
    mutating func isNews(_ sender: PeerAddress, _ arrival: Instant) -> Bool {
        if let last = lastNews, arrival - last.at < SourceSelector.newsInterval {
            if last.sender == sender || arrival - last.at < .seconds(1) { return false }
        }
        lastNews = (sender, arrival)
        return true
    }

    /// True while a BYE ends nothing at `now`: the source that was replaced may still come back or, where no SSRC tells
    /// whose BYE it was, the chosen one only pauses.
    func mayGoOn(_ now: Instant, hasSSRC: Bool) -> Bool {
        awaitsReturn(now) || !hasSSRC && !isSilent(now)
    }

    /// True when the chosen source has been silent at `now` for longer than its pauses explain.
    func isSilent(_ now: Instant) -> Bool {
        let limit = isIntermittent ? SourceSelector.silenceCeiling : longestPause * 8
        return now - lastArrival > max(limit, SourceSelector.silenceFloor)
    }

    /// True while a source that was replaced may still come back.
    private func awaitsReturn(_ now: Instant) -> Bool {
        replaced.map { now - $0.at <= SourceSelector.silenceCeiling } ?? false
    }

    /// True when `sender` is the chosen source's host: control comes from another port of it.
    func isChosenHost(_ sender: PeerAddress) -> Bool { self.sender?.isSameHost(as: sender) ?? false }
}
