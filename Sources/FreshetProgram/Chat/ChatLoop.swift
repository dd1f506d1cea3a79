import FreshetCore
import FreshetEngine
import FreshetGossip
import FreshetNet
import FreshetOverlay
import FreshetTools
import FreshetWire
import Glibc

/// One run of `freshet chat`: passes lines between the standard streams and a ``ChatSession``, and decides when to leave.
struct ChatLoop: ~Copyable {
    private let signals: SignalSource
    private let session: ChatSession
    private let input: ChatInput?
    private let stays: Bool
    private let isQuiet: Bool
    /// When to say that no peer answers; `nil` once one has, or where none was named.
    private var lonelyDeadline: Instant?
    private var hadPeer = false
    /// When the input had ended and its last line was sent.
    private var endedAt: Instant?
    private var lastShownAt = MonotonicClock.now

    /// After the end of a pipe, the member stays until the chat has been quiet this long, so that others can repair.
    private static let quietInterval = Nanoseconds.seconds(3)
    /// It stays this long at most.
    private static let leaveTimeout = Nanoseconds.seconds(10)

    /// Opens the session and the terminal.
    init(_ options: ChatSession.Options, stays: Bool, isQuiet: Bool) throws(PipelineError) {
        let session: ChatSession
        do { session = try ChatSession(options) } catch { throw PipelineError(error, at: nil) }
        signals = try ChatLoop.signalSource()
        self.session = session
        self.stays = stays
        self.isQuiet = isQuiet
        lonelyDeadline = options.seeds.isEmpty ? nil : MonotonicClock.now + .seconds(5)
        input = options.role == .server || ChatInput.isAbsent ? nil : ChatInput()
        if let trouble = session.groupTrouble { report("\(trouble); going on without multicast") }
        let name = ChatText.name(nick: options.nick, key: session.publicKey)
        report((options.role == .server ? "serving" : "you are \(name),") + " on UDP port \(session.port)")
    }

    private static func signalSource() throws(PipelineError) -> SignalSource {
        do { return try SignalSource() } catch { throw PipelineError(.failure, error.message) }
    }

    /// Runs until a signal, or until the input has ended and its lines have reached a peer.
    mutating func run() throws(PipelineError) -> Int32 {
        var isStopped = false
        while !isStopped, !isDone(MonotonicClock.now) {
            // Lines that wait for their turn hold back the input.
            let wantsInput = input?.hasEnded == false && session.node.unsentCount == 0
            let hasInput = wait(forInput: wantsInput)
            let now = MonotonicClock.now
            for text in hasInput ? input?.read() ?? [] : [] {
                session.node.say(text, time: UInt32(truncatingIfNeeded: time(nil)), now: now)
            }
            session.run(now: now)
            show(now)
            isStopped = signals.next() != nil || StandardStreams.isOutputAbandoned
        }
        session.node.finish()
        show(MonotonicClock.now)
        reportDrops()
        guard session.node.unconfirmedCount > 0 else { return CommandLineTool.Status.done }
        let message = "lines that no other member has confirmed: \(session.node.unconfirmedCount)"
        guard isStopped || input?.isInteractive == true else { throw PipelineError(.failure, message) }
        report(message)
        return CommandLineTool.Status.done
    }

    /// True when the input is readable. `poll` takes a regular file, which epoll does not.
    private func wait(forInput wantsInput: Bool) -> Bool {
        let numbers = [wantsInput ? STDIN_FILENO : -1, signals.number] + session.descriptors
        var requests = numbers.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        let milliseconds = (session.node.nextDeadline - MonotonicClock.now).count / 1_000_000 + 1
        return poll(&requests, nfds_t(requests.count), Int32(clamping: max(0, milliseconds))) > 0
            && requests[0].revents != 0
    }

    private mutating func isDone(_ now: Instant) -> Bool {
        guard let input, input.hasEnded, !stays, session.node.unsentCount == 0 else { return false }
        let ended = endedAt ?? now
        endedAt = ended
        let isConfirmed = session.node.unconfirmedCount == 0
        if input.isInteractive { return isConfirmed || !hadPeer || now - ended > ChatLoop.quietInterval }
        let isSettled = !session.node.hasGap && now - max(ended, lastShownAt) > ChatLoop.quietInterval
        return isConfirmed && isSettled || now - ended > ChatLoop.leaveTimeout
    }

    private mutating func show(_ now: Instant) {
        if hadPeer != (session.node.peerCount > 0) {
            hadPeer.toggle()
            if input?.isInteractive == true {
                report(hadPeer ? "connected to another member" : "no member answers")
            }
            lonelyDeadline = nil
        }
        if let deadline = lonelyDeadline, deadline <= now {
            report("no peer answers; still trying")
            lonelyDeadline = nil
        }
        for event in session.node.takeEvents() {
            lastShownAt = now
            switch event {
            case .line(let line):
                let text = ChatText.line(line, showsTime: input?.isInteractive == true)
                write { Terminal.printUnmasked(text) }
            case .missed(let count, let line):
                report(
                    "earlier lines of \(ChatText.name(nick: line.nick, key: line.key)) not received: \(count)"
                )
            }
        }
    }

    private func reportDrops() {
        let drops = [
            (session.malformedCount, "malformed"), (session.node.drops.forgedCount, "with a wrong signature"),
            (session.node.drops.excessCount, "over their author's rate"),
        ].filter { $0.0 > 0 }
        if !drops.isEmpty {
            report("dropped messages: " + drops.map { "\($0.0) \($0.1)" }.joined(separator: ", "))
        }
    }

    private func report(_ notice: String) { if !isQuiet { write { Terminal.error("freshet: " + notice) } } }

    private func write(_ print: () -> Void) {
        if let input { input.interrupt(print) } else { print() }
    }
}
