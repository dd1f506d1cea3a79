internal import FreshetCore
internal import FreshetWire

/// Keeps one source of those that send to the same place: the first, until it falls silent.
///
/// A source is who sends (address and port) and, with RTP, its SSRC. Another one's packets are dropped and it
/// is told of once a minute. When the chosen source has been silent for eight times its longest pause of late, at
/// least 100 ms and at most 2 s, the next one with a valid packet takes its place: a new epoch. What another
/// source sends before that is lost, also when it is the same program with a new SSRC: a packet under the old
/// one may still come, and two sources that took turns would tear the stream apart at each packet. A program
/// that restarts pauses for longer than that.
///
/// A source that sends again within 2 s of being replaced had not gone: it has its place back, and from then on
/// may be silent for 2 s. Whoever fills the pauses of another gains no more than the first.
struct SourceSelector {
    /// What to do with a packet.
    enum Verdict: Equatable {
        /// It is the chosen source's.
        case accept
        /// It is the first packet of a newly chosen source.
        case newSource
        /// It is another source's; `isNews` the first time.
        case foreign(isNews: Bool)
    }

    private static let silenceFloor = Nanoseconds.milliseconds(100)
    /// The longest silence after which another source may take over, and how long the one before may then come back.
    static let silenceCeiling = Nanoseconds.seconds(2)
    /// Longer pauses are not told apart: eight times this is ``silenceCeiling``.
    private static var pauseCeiling: Nanoseconds { .milliseconds(250) }

    /// Another source is told of once a minute, and others at most once a second.
    private static let newsInterval = Nanoseconds.seconds(60)

    private(set) var sender: PeerAddress?
    private(set) var ssrc: UInt32 = 0
    /// Counts the sources chosen; the first is 0.
    private(set) var epoch: UInt32 = 0
    private var lastArrival = Instant.zero
    /// The longest time between two packets of late: it shrinks by a sixteenth of the time that passes.
    private var longestPause = Nanoseconds.milliseconds(20)
    /// The chosen source was marked as a repair when it was chosen: it may be a member that repairs another's stream.
    private var isChosenByRepair = false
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
        return true
    }

    /// Judges a packet that is not the chosen source's; `isValid` says that it is surely a stream's, `isRepair` that its
    /// SSRC is marked as a repair's.
    mutating func judge(
        _ sender: PeerAddress, _ ssrc: UInt32, _ arrival: Instant, isValid: Bool, isRepair: Bool = false
    ) -> Verdict {
        // Who joins a group may hear a member's repair before the source itself.
        let isOriginal = isChosenByRepair && !isRepair && ssrc == self.ssrc
        let isBack = replaced.map { $0.sender == sender && $0.ssrc == ssrc } ?? false && awaitsReturn(arrival)
        guard isValid, isBack || isOriginal || self.sender == nil || isSilent(arrival) else {
            return .foreign(isNews: isValid && isNews(sender, arrival))
        }
        isIntermittent = isBack
        isChosenByRepair = isRepair
        if isBack || isOriginal {
            replaced = nil
        } else if let former = self.sender, former != sender, !awaitsReturn(arrival) {
            replaced = (former, self.ssrc, arrival)
        }
        if self.sender != nil { epoch &+= 1 }
        self.sender = sender
        self.ssrc = ssrc
        lastArrival = arrival
        return .newSource
    }

    /// True for a sender that was not told of within the last while: forged packets must not fill a log.
    private mutating func isNews(_ sender: PeerAddress, _ arrival: Instant) -> Bool {
        if let last = lastNews, arrival - last.at < SourceSelector.newsInterval {
            if last.sender == sender || arrival - last.at < .seconds(1) { return false }
        }
        lastNews = (sender, arrival)
        return true
    }

    /// True while a goodbye ends nothing at `now`: the source that was replaced may still come back or, where no SSRC tells
    /// whose goodbye it was, the chosen one only pauses.
    func mayGoOn(_ now: Instant, hasSSRC: Bool) -> Bool {
        awaitsReturn(now) || !hasSSRC && !isSilent(now)
    }

    /// True when the chosen source has been silent at `now` for longer than its pauses explain.
    private func isSilent(_ now: Instant) -> Bool {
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
