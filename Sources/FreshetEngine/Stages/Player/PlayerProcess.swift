internal import FreshetCore

/// A player that runs, with its sockets for commands, messages and the stream. When dropped, it is ended.
final class PlayerProcess {
    /// Why a player has ended.
    enum End {
        /// The user has closed it, or it has played the stream to its end.
        case closed
        /// It has failed, as this sentence says.
        case failed(String)
    }

    let player: Player
    /// Declared before the sockets, so that the player is ended before they close.
    private let process: ChildProcess
    /// Commands go to the player by this socket, and answers come back.
    let control: PlayerSocket
    private let messages: PlayerSocket
    /// Each load takes the other socket, so that the player gets no rest of the stream before.
    private let streams: [PlayerSocket]
    private var loadCount = 0
    private var lastMessage: String?

    /// Starts `player`. `poller` becomes readable when the player writes.
    init(_ player: Player, window: Player.Window, poller: SharedPoller) throws(StageError) {
        self.player = player
        control = try PlayerSocket()
        messages = try PlayerSocket()
        streams = [try PlayerSocket(), try PlayerSocket()]
        try poller.add(control.ownEnd)
        try poller.add(messages.ownEnd)
        let input: Int32? =
            switch player {
            case .mpv: nil
            case .vlc: control.playerEnd
            case .ffplay: streams[0].playerEnd
            }
        process = try ChildProcess(
            player.words(window: window, control: control.playerEnd), input: input,
            output: player == .vlc ? control.playerEnd : messages.playerEnd, errors: messages.playerEnd,
            inheriting: ([control] + streams).map(\.playerEnd), environment: player.environment)
    }

    /// True once the player has been given a stream.
    var hasLoaded: Bool { loadCount > 0 }

    /// Makes the player play what is written to the returned socket, in place of the stream before. VLC must be told the
    /// `margin`.
    func load(margin: Nanoseconds) -> PlayerSocket {
        // ffplay reads one stream, and takes no commands.
        let stream = streams[player == .ffplay ? 0 : loadCount % streams.count]
        loadCount += 1
        switch player {
        case .mpv:
            stream.discardUnread()
            control.write(line: "{\"command\":[\"loadfile\",\"fd://\(stream.playerEnd)\"]}")
        case .vlc:
            stream.discardUnread()
            // It would otherwise add a margin of its own for late audio.
            let options = ":file-caching=\(margin.count / 1_000_000) :no-ts-pcr-offsetfix"
            control.write(line: "clear\nadd fd://\(stream.playerEnd) \(options)")
        case .ffplay: break
        }
        return stream
    }

    /// Reads the player's messages. Returns an end if one of them says that the player is of no more use.
    func readMessages() -> End? {
        for line in messages.readLines() where !line.isEmpty {
            if player.closedWindowWords.map(line.contains) == true { return .closed }
            if line.contains("not supposed to be run as root") { return .failed("vlc does not run as root") }
            if player.noPictureWords.map(line.contains) == true {
                let cause = Player.hasDisplay ? "" : " (DISPLAY is not set)"
                return .failed("\(player.rawValue) cannot open a window\(cause)")
            }
            // General advice follows the cause.
            if lastMessage == nil || !PlayerProcess.isSequel(line) { lastMessage = line }
        }
        return nil
    }

    /// Returns the player's end, once it has exited.
    func reap() -> End? {
        guard process.exitStatus == nil, let status = process.reap() else { return nil }
        if let end = readMessages() { return end }
        // mpv exits with 4 when it is asked to end by a signal, and ffplay with 123.
        let isAsked = status >> 8 == (player == .mpv ? 4 : 123) || ChildProcess.wasAskedToEnd(status)
        guard !isAsked, let failure = ChildProcess.failure(of: player.rawValue, status: status) else {
            return .closed
        }
        let hasExited = status & 0x7F == 0
        return .failed(failure + (hasExited ? lastMessage.map { " (\($0))" } ?? "" : ""))
    }

    private static func isSequel(_ line: String) -> Bool {
        ["Try `", "Exiting...", "(Did you"].contains(where: line.hasPrefix)
    }
}
