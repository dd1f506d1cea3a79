import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetWire
import Glibc

/// `freshet top URL`: a stream's relay tree, live.
struct TopCommand {
    /// The command.
    static var command: Command { Command("top", syntax: { syntax }, needsWords: true, body: run) }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "top", summary: "Show a stream's relay tree, live",
            operands: [
                Option(required: "url", "freshet://HOST:PORT/NAME?pin=…, as viewers use it").with(
                    \.takesFile, false)
            ],
            options: [
                Option("once", .flag, "print the tree once and exit"),
                Option("json", .flag, "print the coordinator's report, one JSON object for each update"),
                Option("every", .seconds, default: "1s", "time between updates, 100ms to 1h"),
                Option("token-file", .text, value: "FILE", "read the access token from this file").with(
                    \.allowsEmpty, false),
            ],
            sections: [
                HelpSection(
                    heading: "Columns",
                    rows: [
                        ("MEMBER", "the last digits of its number, below its parent"),
                        (
                            "STATE",
                            "ok; waiting; starved: gets nothing; congested: its path is too slow; "
                                + "damaged: loses packets (with *, the damage begins there); absent: disconnected; "
                                + "failed: removed in the last ten minutes for not answering; ended"
                        ),
                        ("DEPTH", "hops from the source"),
                        ("MBIT/S", "bit rate received"), ("IN TIME", "packets of 1000 that arrived in time"),
                        ("LOST, REPAIRED", "packets since it joined"),
                        ("CHILDREN", "children, and its child limit"),
                        ("UPLINK", "upload bandwidth in Mbit/s; with ~, measured"),
                        (
                            "REACH",
                            "open; mapped: behind a NAT that can be traversed; closed: behind one that cannot"
                        ),
                        ("PATH", "what feeds it: tree, group or island"),
                        ("BY TREE, GROUP, ISLAND", "packets that came by each path"),
                        ("CACHE", "how much of the stream it holds"),
                        ("SERVED, HEALED", "packets sent from its cache; fetched to fill gaps"),
                    ]),
                HelpSection(
                    heading: "In a terminal",
                    rows: [
                        ("q", "quit"), ("arrows, j, k", "scroll by a line"),
                        ("PgUp, PgDn, Home, End", "scroll by a page, or to either end"),
                        ("width", "columns that do not fit are left out; --once | less -S shows all"),
                    ]),
                .treeURLs,
            ], examples: ["freshet top 'freshet://192.0.2.7:7400/show?pin=…'"])
    }

    private let client: ControlClient
    private let thread: ControlThread
    private let request: [UInt8]
    private let isOnce: Bool
    private let isJSON: Bool
    private let interval: Nanoseconds
    /// What was last told to be wrong, since the last look.
    private var trouble: String?
    /// The page that was last shown, until the connection is lost.
    private var lastPage: JSONValue?
    private var hasSourceEnded = false
    /// What the screen shows; `nil` when the tables are printed one after the other.
    private var view: TreeView?
    /// The screen is compared with the terminal's size so often.
    private static let resizeInterval = Nanoseconds.milliseconds(250)

    /// Bytes of a page at most.
    private static let pageByteCountLimit = 256 << 20

    private static func run(_ given: Arguments) throws(PipelineError) -> Int32 {
        let text = try given.required("url")
        let interval = given.duration("every") ?? .seconds(1)
        guard interval >= .milliseconds(100), interval <= .seconds(3_600) else {
            throw .usage("top: --every must be from 100ms to 1h")
        }
        if given.flag("once"), given.text("every") != nil {
            throw .usage("top: --every cannot be used with --once")
        }
        var url: ControlURL
        do { url = try ControlURL(text) } catch { throw PipelineError(error) }
        url.token = try given.token("token", beside: url.token)
        let signals = try Signals()
        var command: TopCommand
        do {
            command = try TopCommand(
                url, isOnce: given.flag("once"), isJSON: given.flag("json"), interval: interval)
        } catch { throw PipelineError(error) }
        return try command.run(signals)
    }

    private init(
        _ url: ControlURL, isOnce: Bool, isJSON: Bool, interval: Nanoseconds
    ) throws(ControlError) {
        thread = try ControlThread(messageLimit: TopCommand.pageByteCountLimit)
        client = try ControlClient(
            url, seed: SystemRandom.next(), filter: CoordinatorFilter(pollInterval: interval), thread: thread)
        var inspect = InspectMessage(stream: url.name, token: url.token)
        inspect.features = .redirect
        request = ControlMessage.inspect(inspect).text
        self.isOnce = isOnce
        self.isJSON = isJSON
        self.interval = interval
    }

    private mutating func run(_ signals: borrowing Signals) throws(PipelineError) -> Int32 {
        var screen: Screen?
        if !isOnce, !isJSON, Screen.size != nil {
            screen = Screen()
            view = TreeView()
        }
        var requestDeadline: Instant?
        var drawn: [String] = []
        while try readEvents(requestDeadline: &requestDeadline) {
            if let due = requestDeadline, due <= MonotonicClock.now {
                requestDeadline = nil
                _ = client.send(request)
            }
            for key in screen?.takeKeys() ?? [] {
                if key == .quit { return CommandLineTool.Status.done }
                view?.scroll(key)
            }
            var deadline = requestDeadline
            if let size = Screen.size, let lines = view?.lines(columns: size.columns, lines: size.lines) {
                if lines != drawn {
                    Terminal.offer(lines.joined(separator: "\n"), to: STDOUT_FILENO, erasing: .screen)
                }
                drawn = lines
                deadline = earliest(deadline, MonotonicClock.now + TopCommand.resizeInterval)
            }
            let descriptors = [client.descriptor, screen?.keyboard].compactMap { $0 }
            if try signals.wait(until: deadline, orForAny: descriptors) { break }
        }
        return CommandLineTool.Status.done
    }

    /// Takes what the coordinator has sent, and plans the next request; false when the command is done.
    private mutating func readEvents(requestDeadline: inout Instant?) throws(PipelineError) -> Bool {
        while let event = client.next() {
            switch event {
            case .connected: requestDeadline = .zero
            case .disconnected(let reason):
                requestDeadline = nil
                try reportLoss(reason)
            case .refused(let reason): throw PipelineError(.failure, reason)
            case .message(let text):
                try show(text)
                if isOnce || StandardStreams.isOutputAbandoned { return false }
                requestDeadline = MonotonicClock.now + interval
            }
        }
        return true
    }

    private mutating func show(_ text: [UInt8]) throws(PipelineError) {
        if isJSON { return print(String(decoding: text, as: UTF8.self)) }
        let page: JSONValue
        do {
            page = try JSONParser.parse(
                text.span.bytes, byteCountLimit: TopCommand.pageByteCountLimit, valueCountLimit: .max)
        } catch { throw PipelineError(.failure, "the coordinator's report is not JSON: \(error)") }
        // A coordinator that refuses says so in a message first.
        if page["type"] == .string("leave") {
            guard case .string(let reason)? = page["reason"] else { return }
            throw PipelineError(.failure, "the coordinator refuses: \(reason)")
        }
        if case .string(let reason)? = page["error"] { return try report(reason) }
        lastPage = page
        guard view != nil else { return print(TreeTable(page).text(width: Screen.size?.columns)) }
        view?.table = TreeTable(page)
        view?.trouble = nil
    }

    /// The connection is lost, so the last table is out of date. A source that is its own coordinator has ended with that.
    private mutating func reportLoss(_ reason: String) throws(PipelineError) {
        view?.table = nil
        if let page = lastPage.take(), case .array(let members)? = page["tree"] {
            let isOwn = members.contains { $0["atCoordinator"] == .boolean(true) }
            hasSourceEnded = page["ended"] == .boolean(true) || isOwn && reason == "the coordinator stops"
        }
        try report(hasSourceEnded ? "\(TreeTable.endedPhase); waiting for the next" : reason)
    }

    /// Ends a single look; of many, says what is wrong once, however often it is tried again.
    private mutating func report(_ reason: String) throws(PipelineError) {
        if isOnce { throw PipelineError(.failure, reason) }
        view?.trouble = SafeText.line(reason)
        if view == nil, reason != trouble { Terminal.error("freshet: \(reason)") }
        trouble = reason
    }

    /// Of many looks, one that a reader has no space for is left out.
    private mutating func print(_ look: String) {
        trouble = nil
        if isOnce {
            Terminal.print(look)
        } else {
            Terminal.offer(look + "\n", to: STDOUT_FILENO)
        }
    }
}
