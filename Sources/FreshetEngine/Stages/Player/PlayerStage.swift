package import FreshetCore
internal import FreshetNet

/// Shows the stream in mpv, VLC or ffplay, from a keyframe on. The first two follow the pace at which the packets come,
/// so screens behind equal jitter buffers show the same frame. A player that stalls holds nothing back.
package struct PlayerStage: Stage, ~Copyable {
    private static let checkInterval = Nanoseconds.milliseconds(50)
    /// How long a player may go on after the stream's end before the user is told.
    private static let noticeTimeout = Nanoseconds.seconds(5)

    /// Name, parameters, ports and help.
    package static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "player", summary: "shows the stream in mpv, VLC or ffplay, in step with other screens",
            takes: .transportStream, gives: .none,
            parameters: [
                StageParameter(
                    "name", .choice(["auto"] + Player.allCases.map(\.rawValue)), default: "auto",
                    "the player; auto: the first that is installed and can run"),
                StageParameter("fullscreen", .flag, default: "false", "fill the screen"),
                StageParameter(
                    "subtitles", .text, default: "", "show the subtitles of this language, such as de"),
                StageParameter(
                    "tile", .text, default: "",
                    "show one part of a video wall, as COLUMNSxROWS:NUMBER, such as 2x2:1"),
                StageParameter(
                    "restart", .flag, default: "false", "start a player again when it has crashed"),
                StageParameter(
                    "source", .text, default: "",
                    "the stream's URL or file, for the title if the stream has none"),
            ],
            example: "multicast-receive group=239.77.1.1:5004 ! jitter ! depacketize ! player fullscreen=true"
        )
        .declaring(.localOutput)
        .with(rules: StageRules(outputName: .fixed("player")))
    }

    private let named: Player?
    private let restarts: Bool
    private var screen: Screen
    private var choice: PlayerChoice?
    private var poller: SharedPoller?
    /// No player is started before this.
    private var restartTime = Instant.zero
    private var nextCheck = Instant.zero
    private var waitNoticeTime: Instant?
    /// The user has closed the player, or it has played the stream to its end.
    private var isOver = false

    /// Checks the arguments, and starts nothing.
    package init(arguments: StageArguments) throws(StageError) {
        named = Player(rawValue: arguments.text("name"))
        restarts = arguments.flag("restart")
        var window = Player.Window(isFullscreen: arguments.flag("fullscreen"))
        if arguments.has("tile") { window.tile = try Tile(arguments.text("tile")) }
        if arguments.has("subtitles") {
            window.subtitles = try Language(arguments.text("subtitles"), for: "subtitles")
        }
        window.title = PlayerStage.title(of: arguments.has("source") ? arguments.text("source") : "")
        screen = Screen(window: window)
    }

    /// A tree's name, a file's name, or a URL's address. It has no token or password.
    static func title(of source: String) -> String {
        var title = source.split(separator: "/").last.map(String.init) ?? ""
        if URLParts.scheme(of: source) != nil {
            let url = try? URLParts(source)
            title = url?.scheme == "freshet" ? String(url?.path.drop { $0 == "/" } ?? "") : url?.origin ?? ""
        }
        return title.isEmpty ? "Freshet" : title
    }

    /// Chooses the player.
    package mutating func start(context: inout StageContext) throws(StageError) {
        choice = try PlayerChoice(
            named: named, installed: Player.allCases.filter(\.isInstalled), restarts: restarts)
        poller = try SharedPoller()
        try run(context: &context)
    }

    /// Takes all packets. A player that the user has closed ends the pipeline, or its branch.
    package mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        while let packet = input.popFirst() {
            context.counters.add(.bytesIn, packet.byteCount)
            screen.take(packet, due: max(context.now, context.shared.releaseDue), at: context.now)
        }
        try run(context: &context)
        if isOver { context.requestStop() }
    }

    /// Does nothing, since ``process(_:into:context:)`` follows.
    package mutating func advance(into output: inout PacketBatch, context: inout StageContext)
        throws(StageError)
    {}

    /// Waits until the player has shown the rest, unless the user has asked to stop.
    package mutating func finish(
        into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) -> Bool {
        if !context.isStopping {
            screen.close()
            try run(context: &context)
        }
        if screen.hasNothingToShow, !context.isStopping, context.counters[.bytesIn] > 0 {
            context.report(
                .notice("the stream has ended before a keyframe, so the player has nothing to show"))
        }
        guard let process = screen.process, !context.isStopping, !screen.hasNothingToShow else {
            isOver = true
            screen.stop(next: .mpv, at: context.now)
            return true
        }
        waitNoticeTime = waitNoticeTime ?? context.now + PlayerStage.noticeTimeout
        if let time = waitNoticeTime, time <= context.now {
            waitNoticeTime = .distantFuture
            context.report(.notice("waiting for \(process.player.rawValue) to exit; press Ctrl-C to stop it"))
        }
        return false
    }

    /// Readable when the player has written.
    package var pollDescriptor: Int32 { poller?.number ?? -1 }
    /// When the player must be looked after.
    package var nextDeadline: Instant? { isOver ? nil : earliest(nextCheck, screen.nextDeadline) }

    private mutating func run(context: inout StageContext) throws(StageError) {
        guard !isOver, let player = choice?.player, let poller else { return }
        let now = context.now
        if screen.process == nil, now >= restartTime {
            try screen.start(player, at: now, poller: poller)
            if screen.mayHideVideo {
                context.report(.notice("DISPLAY is not set, so ffplay may play only the sound"))
            }
        }
        screen.advance(to: now)
        var end: PlayerProcess.End?
        if exchange(&context.isReadable, with: false) { end = screen.read(context: &context) }
        if end == nil, now >= nextCheck {
            nextCheck = now + PlayerStage.checkInterval
            end = screen.check(at: now)
            context.shared.outputDelay = screen.delay
            if screen.isPlaying { choice?.noteWork(at: now) }
            context.counters[.screenErrorNanoseconds] = screen.error.map { Int($0.count) | 1 } ?? 0
        }
        if let end { try handle(end, context: &context) }
        screen.write(at: now)
    }

    private mutating func handle(_ end: PlayerProcess.End, context: inout StageContext) throws(StageError) {
        defer { screen.stop(next: choice?.player ?? .mpv, at: context.now) }
        guard case .failed(let failure) = end,
            let step = try choice?.step(after: failure, random: &context.random)
        else {
            isOver = true
            return
        }
        switch step {
        case .next: context.report(.notice("\(failure); trying \(choice?.player.rawValue ?? "")"))
        case .restart(let delay):
            restartTime = context.now + delay
            context.report(.notice("\(failure); starting it again"))
        }
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(PlayerStage.self, in: $0) }
