import FreshetCore
import FreshetStages

/// What a viewer's node delivers goes through the shipping reorder stage to the checkers.
struct Player: ~Copyable {
    private let host: Int32
    private let heldLimit: Int
    private let seededBug: HostPlan.SeededBug
    private var reorder: ReorderStage
    /// Packets in order right behind all that the reorder stage holds: they leave it after those, and need not enter.
    private var waiting: PacketRun?

    /// `backlog` is how much of the stream may come at once on joining.
    init(_ scenario: Scenario, host: Int32, seededBug: HostPlan.SeededBug, backlog: Nanoseconds) {
        self.host = host
        self.seededBug = seededBug
        // Twice the latency's worth of packets, for those that come in one go after a stall.
        let perLatency = Int(scenario.latency.count / max(1, scenario.stream.interval.count))
        heldLimit = perLatency * 2 + 64 + Int(backlog.count / max(1, scenario.stream.interval.count))
        reorder = ReorderStage(
            latency: seededBug == .deadline ? scenario.latency * 2 : scenario.latency, capacity: heldLimit)
    }

    /// When a gap is given up.
    var nextDeadline: Instant? {
        mutating get { reorder.standing().nextDeadline }
    }

    /// The node has delivered `packet`, which the source sent as `number`.
    mutating func take(_ packet: consuming Packet, number: Int64, _ hostContext: inout HostContext) {
        if seededBug == .order { hostContext.checkers.deliver(number, at: host) }
        // As behind a jitter buffer, playback keeps its latency. Only a recorder waits longer for the beginning.
        packet.info.awaitsBeginning = false
        let isRepair = packet.info.flags.contains(.isRetransmission)
        if !isWaiting(number, isRepair: isRepair, &hostContext) { hostContext.input.append(packet) }
        play(&hostContext)
    }

    /// Many packets came in order, and the node has passed them under the source's numbers.
    mutating func take(_ run: PacketRun, _ hostContext: inout HostContext) {
        let prospect = reorder.standing().prospect
        if waiting == nil, prospect == .pass {
            reorder.passRun(through: run.last, count: run.count, lastArrival: run.arrival(of: run.last))
            return hostContext.checkers.passed(run.first, count: run.count, at: host)
        }
        // Behind a gap, or at the beginning: the packets wait for order, each from its own arrival on.
        if waiting != nil {
            waiting?.count += run.count
        } else {
            waiting = run
            if prospect != .wait { enter(&hostContext) }
        }
        noteHeld(&hostContext)
        hostContext.checkers.sawRun(run.last, at: host)
    }

    /// Runs the reorder stage until it has nothing more to give.
    mutating func play(_ hostContext: inout HostContext) {
        sort(&hostContext)
        if waiting != nil { release(&hostContext) }
        noteHeld(&hostContext)
    }

    private mutating func noteHeld(_ hostContext: inout HostContext) {
        let count = reorder.standing().heldCount + (waiting?.count ?? 0)
        hostContext.checkers.holds(count, at: host, limit: heldLimit)
    }

    private mutating func sort(_ hostContext: inout HostContext) {
        hostContext.stage.now = hostContext.now
        repeat {
            try? reorder.process(&hostContext.input, into: &hostContext.output, context: &hostContext.stage)
            deliver(&hostContext)
        } while !hostContext.input.isEmpty
    }

    // MARK: Packets that wait outside the stage

    /// True when packet `number` waits, or is to wait now, behind those that the stage holds.
    private mutating func isWaiting(_ number: Int64, isRepair: Bool, _ hostContext: inout HostContext) -> Bool
    {
        guard let run = waiting else { return false }
        if number <= run.last { return number >= run.first }
        if number == run.last + 1, !isRepair {
            waiting?.count += 1
            return true
        }
        enter(&hostContext)
        return false
    }

    /// The gaps before the packets that wait may be filled or given up: then they go to the player.
    private mutating func release(_ hostContext: inout HostContext) {
        let prospect = reorder.standing().prospect
        if prospect == .wait { return }
        guard prospect == .pass, let run = waiting else { return enter(&hostContext) }
        waiting = nil
        reorder.passRun(through: run.last, count: run.count, lastArrival: run.arrival(of: run.last))
        hostContext.checkers.waited(hostContext.now - run.arrival(of: run.first), at: host)
        hostContext.checkers.passed(run.first, count: run.count, at: host)
    }

    /// The packets that wait enter the stage after all.
    private mutating func enter(_ hostContext: inout HostContext) {
        guard let run = waiting else { return }
        waiting = nil
        let now = hostContext.now
        for number in run.first...run.last { enter(number, of: run, &hostContext) }
        hostContext.now = now
    }

    private mutating func enter(_ number: Int64, of run: PacketRun, _ hostContext: inout HostContext) {
        guard let packet = run.copy(of: number, hostContext) else { return }
        hostContext.now = run.arrival(of: number)
        packet.info.arrival = hostContext.now
        hostContext.input.append(packet)
        sort(&hostContext)
    }

    private mutating func deliver(_ hostContext: inout HostContext) {
        while let packet = hostContext.output.popFirst() {
            hostContext.checkers.waited(hostContext.now - packet.info.arrival, at: host)
            guard let number = MediaPacket.number(of: packet.bytes),
                UInt16(truncatingIfNeeded: number)
                    == UInt16(truncatingIfNeeded: packet.info.extendedSequence)
            else {
                hostContext.checkers.wrongContent(packet.info.extendedSequence, at: host)
                continue
            }
            if seededBug != .order { hostContext.checkers.deliver(number, at: host) }
        }
    }

    /// Plays all that is held.
    mutating func finish(_ hostContext: inout HostContext) {
        enter(&hostContext)
        hostContext.stage.now = hostContext.now
        _ = try? reorder.finish(into: &hostContext.output, context: &hostContext.stage)
        deliver(&hostContext)
    }
}
