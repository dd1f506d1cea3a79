internal import FreshetCore
internal import FreshetGateway
internal import FreshetStages

/// Shows a stream in one player after the other: feeds the one that runs, and keeps it on the stream's clock.
struct Screen: ~Copyable {
    /// An SDT comes twice a second, if at all.
    private static let titleTimeout = Nanoseconds.milliseconds(600)

    private var window: Player.Window
    private let fallbackTitle: String
    private var clock = ScreenClock()
    private var service = ServiceName()
    private var format = ProgramFormat()
    private var subtitles: SubtitleListing?
    private var margin = PlayerMargin()
    private var firstArrival: Instant?
    private var feed = PlayerFeed()
    private(set) var process: PlayerProcess?
    /// Set while the player is mpv. VLC follows the PCR by itself.
    private var steering: MPVSteering?
    private var isClosed = false

    /// The title of `window` stands until the stream has one.
    init(window: Player.Window) {
        self.window = window
        fallbackTitle = window.title
        subtitles = window.subtitles.map(SubtitleListing.init)
    }

    /// When ``advance(to:)`` and ``write(at:)`` must be called.
    var nextDeadline: Instant? { earliest(steering?.controller.nextDeadline, feed.nextDeadline) }
    /// How long after its release the player shows the stream.
    var delay: Nanoseconds { margin.value }
    /// By how much the player is ahead, if it tells its position.
    var error: Nanoseconds? { steering?.controller.error }
    /// True for an ffplay without a display, which does not say that it shows nothing.
    var mayHideVideo: Bool { process?.player == .ffplay && !Player.hasDisplay && format.mayHaveVideo }
    /// True while the player reads the stream.
    var isPlaying: Bool { process != nil && feed.isRead }
    /// True when the stream has ended, and the player that runs has been given none of it.
    var hasNothingToShow: Bool { feed.isAtEnd && process?.hasLoaded == false }

    /// Takes a packet that the jitter buffer has released at `now`, and that is `due` then or later.
    mutating func take(_ packet: borrowing Packet, due: Instant, at now: Instant) {
        firstArrival = firstArrival ?? now
        service.take(packet.bytes)
        subtitles?.take(packet.bytes)
        let hasOtherTracks = format.take(packet.bytes)
        margin.take(packet.bytes, format: format, clock: clock)
        let hasJumped = clock.take(packet.bytes, at: due)
        if hasJumped { margin.restart() }
        if exchange(&clock.margin, with: margin.value) != margin.value, process?.player == .vlc {
            feed.loadAtNextKeyframe(now)
        }
        if process?.player == .vlc, window.tile != nil, format.pictureSize != window.pictureSize {
            stop(next: .vlc, at: now)
        }
        // VLC follows a PMT by itself. ffplay loads only once, and gets over a jump of the clock.
        if hasJumped && process?.player != .ffplay || hasOtherTracks && process?.player == .mpv {
            write(at: now)
            feed.detach()
            feed.loadAtNextKeyframe(now)
        }
        feed.take(packet, at: now)
    }

    /// No more packets come.
    mutating func close() {
        isClosed = true
        feed.close()
    }

    /// Starts `player`, unless that must wait for the title, which only mpv can change later, or for the picture's size.
    mutating func start(_ player: Player, at now: Instant, poller: SharedPoller) throws(StageError) {
        let isTitleOverdue = firstArrival.map { now - $0 >= Screen.titleTimeout } ?? false
        guard player == .mpv || service.isKnown || isTitleOverdue || isClosed else { return }
        if player == .vlc, window.tile != nil, format.pictureSize == nil, format.mayHaveVideo {
            guard isClosed || now - (firstArrival ?? now) >= BroadcastRing.keyframeTimeout else { return }
            throw .failure(
                "VLC cannot show a tile of this stream, whose picture size is unknown; use --player mpv")
        }
        window.pictureSize = format.pictureSize
        window.subtitlePID = subtitles?.pid
        window.title = service.title ?? fallbackTitle
        let started = try PlayerProcess(player, window: window, poller: poller)
        process = started
        steering = player == .mpv ? MPVSteering(socket: started.control) : nil
    }

    /// Ends the player. The `next` one begins at a keyframe.
    mutating func stop(next: Player, at now: Instant) {
        let hadLoaded = process?.hasLoaded == true
        process = nil
        steering = nil
        feed.detach()
        // Only mpv can be made to catch up from an old keyframe.
        if next == .mpv { feed.loadAtLastKeyframe() } else if hadLoaded { feed.loadAtNextKeyframe(now) }
    }

    /// Gives the player as much of the stream as it takes.
    mutating func write(at now: Instant) {
        guard let process else { return }
        feed.write(following: process.player == .vlc ? clock : nil, at: now) {
            steering?.noteLoad()
            return process.load(margin: margin.value)
        }
    }

    /// Ends a jump when its time has come.
    mutating func advance(to now: Instant) { steering?.advance(to: now) }

    /// Looks after the player; call this many times a second. Returns the player's end, once that has come.
    mutating func check(at now: Instant) -> PlayerProcess.End? {
        steering?.requestPosition(at: now)
        steering?.selectSubtitles(subtitles?.unlabelledNumber)
        if feed.hasResumed(at: now), process?.player == .vlc, !isClosed { feed.loadAtNextKeyframe(now) }
        if case let title = service.title ?? fallbackTitle, title != window.title {
            window.title = title
            steering?.setTitle(title)
        }
        return process?.reap()
    }

    /// Reads what the player has written. Returns its end, if it says that it is of no more use.
    mutating func read(context: inout StageContext) -> PlayerProcess.End? {
        if let notice = subtitles?.notice.take() { context.report(.notice(notice)) }
        guard let process else { return nil }
        for line in process.control.readLines() {
            switch steering?.take(line, clock: clock, now: context.now) {
            case .reload: feed.loadAtLastKeyframe()
            case .unrelatedTimestamps:
                context.report(
                    .notice(
                        "the player's timestamps do not match the stream's PCR, so it is not kept in step; "
                            + "of several programs, select one with --streams p:N"))
            case .fallsBehind(let lag):
                context.report(
                    .notice(
                        "the player cannot keep up, and stays \(lag.count / 1_000_000) ms behind other screens "
                            + "for a while; try hwdec=auto-copy in mpv.conf, or a smaller picture"))
            case nil: break
            }
        }
        return process.readMessages()
    }
}
