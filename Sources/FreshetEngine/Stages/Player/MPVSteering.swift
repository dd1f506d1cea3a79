internal import FreshetCore
internal import FreshetStages
internal import FreshetWire

/// Connects a ``PlayerController`` to mpv's JSON IPC: asks for the position, and sends the controls that have changed.
struct MPVSteering {
    /// A slower answer does not tell when its position was true.
    private static let answerLimit = Nanoseconds.milliseconds(15)
    /// mpv reports a picture when the one before is shown, but no more than this many seconds early.
    private static let pictureLead = 0.05
    /// Smaller changes of speed are not sent.
    private static let speedStep = 0.000_1

    private let socket: PlayerSocket
    private(set) var controller = PlayerController()
    private var sent = PlayerController.Controls.initial
    private var requestTime: Instant?
    /// A load has been sent, and its file has not begun yet.
    private var isLoadPending = false
    /// The last load has reached its first picture or sound.
    private var isLoaded = false
    private var subtitleNumber: Int?
    /// Whether the player has a position of its sound; `nil` until it has played.
    private var hasSound: Bool?
    private var lastPicture: Double?
    private var isPaused = true
    private var isMutedByUser = false

    init(socket: PlayerSocket) {
        self.socket = socket
        for name in ["pause", "mute", "time-pos"] {
            socket.write(line: "{\"command\":[\"observe_property\",1,\"\(name)\"]}")
        }
    }

    /// Call this just before the player is told to load a stream.
    mutating func noteLoad() {
        isLoadPending = true
        isLoaded = false
        lastPicture = nil
        controller.noteLoad()
        sendControls()
    }

    /// Sets the window's title.
    func setTitle(_ title: String) {
        var writer = JSONWriter()
        writer.object { $0.member("command", ["set_property", "force-media-title", title]) }
        socket.write(line: writer.text)
    }

    /// Shows the subtitle track with `number`; `nil` leaves the choice to mpv's list of languages.
    mutating func selectSubtitles(_ number: Int?) {
        guard exchange(&subtitleNumber, with: number) != number else { return }
        var writer = JSONWriter()
        writer.object { $0.member("command", ["set", "sid", number.map(String.init) ?? "auto"]) }
        socket.write(line: writer.text)
    }

    /// Asks for the position, unless an answer is awaited.
    mutating func requestPosition(at now: Instant) {
        guard isLoaded, requestTime == nil else { return }
        // The sound has no position before it has begun to play.
        let name = sent.isPaused ? "time-pos" : "audio-pts"
        if socket.write(line: "{\"command\":[\"get_property\",\"\(name)\"],\"request_id\":1}") {
            requestTime = now
        }
    }

    /// Ends a jump when its time has come.
    mutating func advance(to now: Instant) {
        controller.advance(to: now)
        sendControls()
    }

    /// Takes a line that the player has written at `now`.
    mutating func take(_ line: String, clock: ScreenClock, now: Instant) -> PlayerController.Event? {
        let bytes = Array(line.utf8)
        guard let message = try? JSONParser.parse(bytes.span.bytes),
            let position = position(in: message, at: now), isLoaded,
            let lead = clock.lead(ofPlayerAt: position, now: now)
        else { return nil }
        defer { sendControls() }
        if !sent.isPaused, isPaused || clock.isStarved(at: now) {
            controller.noteInterruption(at: now)
            return nil
        }
        return controller.observe(lead: lead, at: now)
    }

    /// Notes what `message` says. Returns the timestamp that the player shows at `now`, in seconds, if it tells that.
    private mutating func position(in message: JSONValue, at now: Instant) -> Double? {
        let number = MPVSteering.number(message["data"])
        if message["request_id"] == .integer(1), let asked = requestTime.take() {
            if sent.isPaused { return number }
            hasSound = number != nil
            return now - asked <= MPVSteering.answerLimit ? number : nil
        }
        switch (message["event"], message["name"]) {
        case (.string("start-file"), _): isLoadPending = false
        case (.string("playback-restart"), _):
            isLoaded = !isLoadPending
            requestPosition(at: now)
        case (_, .string("pause")): isPaused = message["data"] == .boolean(true)
        case (_, .string("mute")) where !sent.isMuted: isMutedByUser = message["data"] == .boolean(true)
        case (_, .string("time-pos")):
            let shown = exchange(&lastPicture, with: number)
            guard hasSound == false, let shown, let number else { return nil }
            return max(shown, number - MPVSteering.pictureLead)
        default: break
        }
        return nil
    }

    private static func number(_ value: JSONValue?) -> Double? {
        switch value {
        case .decimal(let text): Double(text)
        case .integer(let whole): Double(whole)
        default: nil
        }
    }

    private mutating func sendControls() {
        let wanted = controller.controls
        if wanted.isMuted != sent.isMuted, set("mute", "\(wanted.isMuted || isMutedByUser)") {
            sent.isMuted = wanted.isMuted
        }
        if abs(wanted.speed - sent.speed) >= MPVSteering.speedStep, set("speed", "\(wanted.speed)") {
            sent.speed = wanted.speed
        }
        if wanted.isPaused != sent.isPaused, set("pause", "\(wanted.isPaused)") {
            sent.isPaused = wanted.isPaused
        }
    }

    private func set(_ name: String, _ value: String) -> Bool {
        socket.write(line: "{\"command\":[\"set_property\",\"\(name)\",\(value)]}")
    }
}
