internal import FreshetCore
internal import FreshetWire

/// Notifies the user that a member of a tree receives no packets, and why. Each cause is reported once in a silence. At the
/// source, it reports which members receive none.
struct StarvationNotice {
    /// Silence after which the user is notified.
    private static let silenceLimit = Nanoseconds.seconds(1)
    /// The first packet may take this much longer, for the handshakes.
    private static let joinGrace = Nanoseconds.seconds(1)

    private enum Cause: String {
        case noSource = "the stream has no source yet"
        case noParent = "the coordinator has not assigned a parent yet"
        /// The coordinator has said why there is no parent.
        case noSlot
        case unreachable =
            "no parent answers; UDP may be blocked, which freshet doctor with the join URL checks"
        case upstream = "the parent answers, but has nothing to forward"
        case tooLong = """
            the parent answers and has the stream, so the path is overloaded or its MTU is too small; \
            for a small MTU, the source needs --ts-packets 6, or 5 if it signs
            """
    }

    /// A parent that has forwarded so many packets in a silence does not simply lose them.
    private static let forwardedLimit: Int64 = 32

    private var reported: [Cause] = []
    /// The highest packet of the parent when it was first known in this silence.
    private var parentStart: Int64?
    /// When a member that had waited was first seen with a parent to ask.
    private var offeredAt: Instant?
    /// Why the coordinator has no reliable parent for the member.
    private(set) var coordinatorCause: StarvationCause?
    /// When it has offered a parent on trial with that cause. The cause ends if that parent delivers.
    private var trialAt: Instant?
    /// The last such cause that was reported in this silence.
    private var reportedCoordinatorCause: StarvationCause?

    /// Takes a message of the coordinator.
    mutating func note(_ message: ControlMessage, context: inout StageContext) {
        switch message {
        case .regraft(let assignment) where assignment.cause == .parentUplink:
            context.report(
                .notice("the parent's uplink is too slow; the coordinator looks for another parent"))
        case .regraft(let assignment) where assignment.cause != nil || !assignment.offers.isEmpty:
            coordinatorCause = assignment.cause
            trialAt = assignment.offers.isEmpty ? nil : context.now
        case .streamState(let state):
            if state.starved == [] { context.report(.notice("no member is without the stream any more")) }
            for members in state.starved ?? [] { context.report(.notice(Self.describe(members))) }
        default: break
        }
    }

    private static func describe(_ members: StarvedMembers) -> String {
        let subject = members.count == 1 ? "1 member gets" : "\(members.count) members get"
        let restCount = members.count - members.addresses.count
        let names = members.addresses.map(\.description).joined(separator: ", ")
        return "\(subject) nothing (\(names)\(restCount > 0 ? " and \(restCount) more" : "")): "
            + members.cause.explanation
    }

    /// `lastPacket` is when the last new packet came, or `nil`.
    mutating func watch(
        _ node: borrowing TreeNode, connectedAt: Instant, lastPacket: Instant?, context: inout StageContext
    ) {
        let silence = context.now - (lastPacket ?? connectedAt)
        if let lastPacket, let trialAt, lastPacket - trialAt > Self.silenceLimit { coordinatorCause = nil }
        if silence < Self.silenceLimit / 2 { parentStart = nil }
        parentStart = parentStart ?? node.parentSequence
        guard silence >= StarvationNotice.silenceLimit + (lastPacket == nil ? Self.joinGrace : .zero) else {
            if !reported.isEmpty { context.report(.resumed) }
            (offeredAt, reportedCoordinatorCause) = (nil, nil)
            return reported.removeAll(keepingCapacity: true)
        }
        if let parentStart, node.parentSequence ?? parentStart >= parentStart + Self.forwardedLimit,
            node.parentSequence ?? .min >= (node.highestSequence ?? .min) + Self.forwardedLimit
        {
            guard !reported.contains(.tooLong), hasLasted(context.now) else { return }
            reported.append(.tooLong)
            return Self.report(silence, Cause.tooLong.rawValue, context: &context)
        }
        if let coordinatorCause {
            guard exchange(&reportedCoordinatorCause, with: coordinatorCause) != coordinatorCause else {
                return
            }
            reported.append(.noSlot)
            return Self.report(silence, coordinatorCause.explanation, context: &context)
        }
        let cause = StarvationNotice.cause(node, now: context.now)
        // The first cause of a silence stands, unless it was only that the stream had not begun.
        guard reported.allSatisfy({ $0 != cause && ($0 == .noSource || $0 == .noParent) }) else { return }
        if !reported.isEmpty, cause != .noParent, !hasLasted(context.now) { return }
        reported.append(cause)
        offeredAt = nil
        Self.report(silence, cause.rawValue, context: &context)
    }

    private static func report(_ silence: Nanoseconds, _ cause: String, context: inout StageContext) {
        context.report(.notice("nothing has come for \(silence.count / 1_000_000) ms: \(cause)"))
    }

    /// True once a newly assigned parent has had time to send.
    private mutating func hasLasted(_ now: Instant) -> Bool {
        let since = offeredAt ?? now
        offeredAt = since
        return now - since >= StarvationNotice.silenceLimit + StarvationNotice.joinGrace
    }

    private static func cause(_ node: borrowing TreeNode, now: Instant) -> Cause {
        if node.epoch == 0 { return .noSource }
        if node.stripes.contains(where: { $0.parent >= 0 && now - $0.liveness.heardAt < silenceLimit }) {
            return .upstream
        }
        return node.hasBeenOfferedParent ? .unreachable : .noParent
    }
}
