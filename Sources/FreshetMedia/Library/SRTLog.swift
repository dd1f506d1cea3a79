import CFFmpeg
import CLinux
package import FreshetCore
import Synchronization

/// What libsrt logs about the connections of one input or output, as notices.
///
/// libsrt has one log handler for the process and calls it on its own threads. Its lines do not name a connection, and
/// FFmpeg does not expose its sockets. But those threads are started by the thread that opens the connection, and a
/// thread inherits its creator's timer slack (prctl(2)). So each log has a slack value of its own, the tag, which
/// ``capture(in:endingWaits:_:)`` sets while a connection is opened and the handler reads.
package final class SRTLog: Sendable {
    private struct State {
        var notices: [String] = []
        /// When each notice was last caused, on the monotonic clock. The notices are a fixed set.
        var lastSeen: [String: Int64] = [:]
        /// Why the peer refused this caller.
        var refusal: String?
    }

    private struct Entry {
        weak var log: SRTLog?
    }

    /// A notice is repeated only after its cause was absent for this long.
    private static let repeatInterval = Nanoseconds.seconds(600)
    /// Tags are nanoseconds of slack: from here one for each port, then as many for callers. All are below 0.14 ms.
    private static let firstTag = 1000
    private static let portCount = 65536
    private static let callerCount = Atomic<Int>(0)
    private static let entries = Mutex<[Entry]>([])

    /// Words in libsrt's warnings, and what they mean for the user. Other lines are details of these, or of an error
    /// that FFmpeg returns.
    private static let warnings = [
        ("RCV-DROPPED", "packets came too late and were dropped; raise latency in the URL"),
        ("No room to store", "the receive buffer is full and packets were dropped; raise rcvbuf in the URL"),
    ]
    /// The same for the reasons of a refused handshake.
    private static let reasons = [
        ("Incorrect passphrase", "the passphrases differ"),
        ("Password required", "only one side has a passphrase"),
        ("MessageAPI", "transtype or messageapi differs"),
        ("Congestion controller", "transtype or smoother differs"),
        ("Packet Filter", "the packet filters differ"),
        ("version too old", "one side's version of SRT is too old"),
        ("backlog", "the listener has a caller already"),
    ]

    private let tag: Int
    private let onRefusal: (@Sendable (String?) -> Void)?
    private let state = Mutex(State())
    private let isPending = Atomic<Bool>(false)
    private let isUrgentPending = Atomic<Bool>(false)
    private let isEndingWaits = Atomic<Bool>(false)

    /// A log for a caller, or for the listener on `listenerPort`. libsrt keeps a port's threads for the next listener on
    /// that port, so the port decides the tag.
    package convenience init(listenerPort: UInt16?) { self.init(listenerPort: listenerPort, onRefusal: nil) }

    /// The same. `onRefusal` is called on libsrt's thread for each caller that is refused, with the reason if known.
    init(listenerPort: UInt16?, onRefusal: (@Sendable (String?) -> Void)?) {
        self.onRefusal = onRefusal
        let caller = SRTLog.callerCount.wrappingAdd(1, ordering: .relaxed).newValue % SRTLog.portCount
        tag = SRTLog.firstTag + (listenerPort.map(Int.init) ?? SRTLog.portCount + caller)
        SRTLog.entries.withLock { $0 = $0.filter { $0.log != nil } + [Entry(log: self)] }
    }

    /// Takes libsrt's log off standard error. Only after FFmpeg is loaded.
    static func install() {
        csrt_set_log_handler { _, _, _, _, _, message in
            guard let message else { return }
            for log in SRTLog.ofThisThread { log.take(line: String(cString: message)) }
        }
    }

    /// The logs that have the calling thread's tag, oldest first. Only listeners on the same port share one.
    static var ofThisThread: [SRTLog] {
        let tag = csrt_timer_slack()
        return entries.withLock { $0.compactMap(\.log) }.filter { $0.tag == tag }
    }

    /// Runs `open`; the connections that it opens write to `log`. With `endingWaits`, ``hasUrgentNotice`` makes
    /// FFmpeg give up waiting, so that the calling thread can report it.
    package static func capture(
        in log: SRTLog?, endingWaits: Bool = false, _ open: () throws(StageError) -> Void
    ) throws(StageError) {
        guard let log else { return try open() }
        let slack = csrt_timer_slack()
        _ = clinux_set_timer_slack(UInt64(log.tag))
        log.state.withLock { $0.refusal = nil }
        log.isEndingWaits.store(endingWaits, ordering: .relaxed)
        defer {
            log.isEndingWaits.store(false, ordering: .relaxed)
            _ = clinux_set_timer_slack(UInt64(clamping: slack))
        }
        try open()
    }

    /// True when ``takeNotices()`` has some.
    package var hasNotices: Bool { isPending.load(ordering: .relaxed) }

    /// True when one of them says why no stream arrives: a caller was refused, or packets cannot be decrypted.
    package var hasUrgentNotice: Bool { isUrgentPending.load(ordering: .relaxed) }

    /// True when FFmpeg must give up waiting; see ``capture(in:endingWaits:_:)``.
    var endsWait: Bool { hasUrgentNotice && isEndingWaits.load(ordering: .relaxed) }

    /// Why the peer refused the last attempt to connect; `nil` when it did not.
    var refusal: String? { state.withLock { $0.refusal } }

    /// The notices since the last call.
    package func takeNotices() -> [String] {
        state.withLock { state in
            defer { state.notices = [] }
            isPending.store(false, ordering: .relaxed)
            isUrgentPending.store(false, ordering: .relaxed)
            return state.notices
        }
    }

    /// Reads one line of libsrt's log.
    func take(line: String) {
        let meaning = { (table: [(String, String)]) in table.first { line.contains($0.0) }?.1 }
        let reason = meaning(SRTLog.reasons).map { ": " + $0 } ?? ""
        if line.contains("REJECT reported from") {
            state.withLock { $0.refusal = "the peer refused the connection" + reason }
        } else if line.contains("rsp(REJECT)") {
            onRefusal?(meaning(SRTLog.reasons))
            post("a caller was refused" + reason, isUrgent: true)
        } else if line.contains("can't decrypt") || line.contains("Decryption failed") {
            post("packets cannot be decrypted; give both sides the same passphrase", isUrgent: true)
        } else if let warning = meaning(SRTLog.warnings) {
            post(warning)
        }
    }

    private func post(_ notice: String, isUrgent: Bool = false) {
        let now = SilenceTimeout.now()
        state.withLock { state in
            let last = state.lastSeen.updateValue(now, forKey: notice)
            if let last, now - last < SRTLog.repeatInterval.count { return }
            state.notices.append(notice)
            isPending.store(true, ordering: .relaxed)
            if isUrgent { isUrgentPending.store(true, ordering: .relaxed) }
        }
    }
}
