import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetMedia
import FreshetNet
import FreshetWire
import Synchronization

/// What the HTTP server knows of a channel.
struct ChannelStatus: Sendable {
    /// What a channel is doing.
    enum State: String, CaseIterable {
        /// It has just been started.
        case starting
        /// It runs, and no packets come.
        case waiting
        case running
        /// Packets come, and one of its outputs has failed.
        case degraded
        /// It runs on demand, and has no clients.
        case idle
        case failed, ended, stopping
    }

    var definition: ChannelDefinition
    let routes: StreamRoutes
    let rewindIndex: RewindIndex
    let gapHistory = GapHistory()
    /// That of the current run.
    var host: RunHost?
    /// Where encoders publish to it.
    var publishPoint: PublishPoint?
    var state = State.starting
    /// The last failure, without secrets; empty once packets come again.
    var error = ""
    /// Why its source and its backup cannot be played while it runs, with secrets.
    var sourceError: String?
    var backupError: String?
    var outputs: [OutputReport] = []
    var restartCount = 0
    /// The counters of all runs together.
    var totals = RunTotals([])
    var elapsed = Nanoseconds.zero
    var bitRate = 0
    /// Packets came, and now none do.
    var hasLostSource = false
    /// Its last publisher has ended the stream on purpose, and no other has sent any since.
    var hasPublisherLeft = false
    /// What went wrong in the last ten seconds.
    var recent = RecentErrors.Counts()

    /// Why a new reader would wait for its stream in vain.
    var streamProblem: String? {
        switch state {
        case .ended: "the channel has ended"
        case .failed: "the channel has failed: \(error)"
        default: routes.board.refusal.withLock { $0 }
        }
    }

    /// Gives what a reader who `hasToken` or not may see of a message about the channel.
    func messageFilter(hasToken: Bool) -> (String) -> String {
        if hasToken, definition.origin != .list { return SafeText.line }
        return definition.redaction.message
    }

    /// Writes the members of the channel's object in the API, for a reader who `hasToken` or not.
    func write(into writer: inout JSONWriter, hasToken: Bool, access: AccessRules) {
        // The token does not show a list's URLs.
        let hasToken = hasToken && definition.origin != .list
        let message = messageFilter(hasToken: hasToken)
        func location(_ text: String) -> String { SafeText.line(hasToken ? text : Redaction.location(text)) }
        let (counts, errors, tree) = (routes.board.counts, routes.errors, host?.tree)
        writer.member("name", definition.name)
        writer.member("title", definition.title)
        writer.member("logo", definition.plan.labels["logo"])
        writer.member("group", definition.plan.labels["group"])
        writer.member("number", definition.plan.labels["number"])
        writer.member("state", state.rawValue)
        writer.member("error", message(error))
        writer.member("trouble", ChannelTrouble(self)?.sentence(of: self, showing: message) ?? "")
        writer.member(named: "loss", decimal: "\(recent.lossShare)")
        writer.member("source", definition.plan.sources.map(location).joined(separator: ", "))
        if state == .running || state == .degraded { totals.playing?.write(showing: location, into: &writer) }
        writer.member("origin", definition.origin.rawValue)
        writer.member("access", (access.isClosed(channel: definition.name) ? Access.token : .open).rawValue)
        writer.member("onDemand", definition.linger != nil)
        writer.member("http", definition.plan.servesHTTP)
        writer.member("peers", definition.plan.hasPeers)
        writer.member("recording", definition.plan.has(.records))
        if definition.plan.has(.records) {
            let tally = gapHistory.tally
            writer.object("gaps") { writer in
                writer.member("count", tally.count)
                writer.member("missing", thousandths: Int(tally.missing))
                writer.array("recent") { writer in for gap in tally.recent { gap.write(into: &writer) } }
            }
        }
        writer.member("rewind", thousandths: Int(definition.plan.rewindWindow.count / 1_000_000))
        writer.member("to", definition.plan.destinations.map(location))
        writer.array("outputs") { writer in
            for output in outputs
            where !(definition.plan.hidesHTTP && output.kind == "http" && output.target.isEmpty) {
                writer.object { writer in
                    writer.member("id", output.id)
                    writer.member("kind", output.kind)
                    writer.member("to", location(output.target))
                    writer.member("state", output.state.rawValue)
                    writer.member("error", message(output.error))
                    writer.member("bytes", output.byteCount)
                    writer.member("failures", output.failureCount)
                }
            }
        }
        writer.member("tree", tree != nil)
        if let tree { writer.member("join", SafeText.line(tree.joinURL)) }
        if let status = publishPoint?.status {
            writer.object("publish") { ChannelStatus.write(status, hasToken: hasToken, into: &$0) }
        }
        writer.member("clients", counts.clients)
        RenditionReport(self).write(into: &writer)
        writer.member("restarts", restartCount)
        writer.member("bytesOut", counts.sentBytes)
        writer.member("droppedBytes", counts.skippedBytes)
        writer.member("mp4Error", SafeText.line(errors.mp4 ?? ""))
        writer.member("hlsError", SafeText.line(errors.hls ?? ""))
        totals.health?.write(into: &writer)
        writer.object("statistics") {
            totals.write(elapsed: elapsed, bitRate: bitRate, isFinal: false, into: &$0)
        }
    }

    private static func write(_ status: PublishPoint.Status, hasToken: Bool, into writer: inout JSONWriter) {
        writer.member("connected", status.publisher != nil)
        if let (peer, startTime) = status.publisher {
            writer.member("protocol", peer.protocolName)
            if hasToken { writer.member("address", peer.address) }
            writer.member(
                "since", WallTime(nanoseconds: Int64(startTime) * 1_000_000_000).text)
        }
        writer.member("admitted", status.admittedCount)
        writer.member("refused", status.refusedCount)
        writer.member("droppedBytes", status.droppedByteCount)
        writer.member("lostPackets", status.lostPacketCount)
    }
}

/// A channel as the service's thread and the HTTP server's share it.
final class ChannelHandle: Sendable {
    let log = ChannelLog()
    private let published: Mutex<ChannelStatus>
    private let demandDeadline = Atomic<Int64>(0)

    init(_ status: ChannelStatus) { published = Mutex(status) }

    /// The status as last published.
    var status: ChannelStatus {
        get { published.withLock { $0 } }
        set { published.withLock { $0 = newValue } }
    }

    /// A part of the status, which saves copying all of it.
    func read<Part: Sendable>(_ part: (ChannelStatus) -> Part) -> Part { published.withLock { part($0) } }

    /// True while a client wants it, or has not long ago.
    func isDemanded(at now: Instant) -> Bool { now.nanoseconds < demandDeadline.load(ordering: .relaxed) }

    /// A client wants it until `deadline` at least.
    func demand(until deadline: Instant) { demandDeadline.max(deadline.nanoseconds, ordering: .relaxed) }
}
