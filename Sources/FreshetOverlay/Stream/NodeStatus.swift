package import FreshetCore
package import FreshetWire

/// How a ``StreamNode`` stands.
package struct NodeStatus {
    /// When the last new packet arrived.
    package var lastProgress: Instant?
    /// The ``PacketInfo/epoch`` of its next source.
    package var nextEpoch: UInt32 = 0
    /// No more packets will come.
    package var hasEnded = false
    /// Its circuit breaker has tripped.
    package var hasTripped = false
    /// Its path carries less than the stream.
    package var isCongested = false
    /// What its path carries, in kilobits a second, if a stream with a lower bit rate would do better.
    package var overloadKilobits: Int?
    /// `nil` for a node without a tree.
    package var tree: TreeStatus?
}

/// How one membership in a tree stands, from joining to leaving.
package struct TreeStatus {
    /// `nil` until the coordinator has welcomed the member.
    package var credential: MemberCredential?
    /// The stream, as the coordinator and the source's BYE report it.
    package var run = RunState()
    /// The newest packet that has come.
    package var highest: Int64?
    /// The newest packet that a parent or the coordinator has named.
    package var announced: Int64?
    /// When the last datagram other than media came.
    package var lastDatagramAt: Instant?
    /// The coordinator has named a parent.
    package var hasParentOffer = false
    /// The coordinator has said why it has no reliable parent for the member.
    package var isUnserved = false
    /// Its site has other members.
    package var sharesUplink = false
    /// The stream's renditions; `nil` without a coordinator.
    package var renditions: [RenditionOffer]?
    /// What its last probe of the downlink has found.
    package var probe: DownlinkProbe.Outcome?
    /// The parent that answers its probes is in its own site.
    package var probesInSite = false
    /// No packet is missing before the newest.
    package var isWhole = true

    /// A member that has heard nothing.
    package init() {}

    init(_ path: borrowing TreePath) {
        run = path.session.run.epoch == path.node.epoch ? path.session.run : RunState(epoch: path.node.epoch)
        if let last = path.node.finalSequence {
            (run.newest, run.hasEnded) = (max(last, run.newest ?? last), true)
        }
        (credential, lastDatagramAt) = (path.node.credential, path.lastDatagramAt)
        (highest, announced) = (path.node.highestSequence, path.node.knownSequence)
        hasParentOffer = path.node.hasBeenOfferedParent
        isUnserved = path.starvation.coordinatorCause != nil
        sharesUplink = path.node.sharesUplink
        probesInSite = path.node.state.isInSite(path.node.stripes[0].parent)
        renditions = path.node.isConnected && path.isAdmitted ? path.session.renditions : nil
        (probe, isWhole) = (path.padding?.probe?.outcome, path.repair.isWhole)
    }
}

/// How a member joins its tree again.
package struct Rejoin: Equatable {
    /// Why it has been away.
    package enum Reason {
        /// Its link was too slow.
        case pause
        /// It follows a cache, and tries whether UDP works again.
        case probe
        /// Its stream has ended.
        case nextStream
    }

    /// Why it has been away.
    package let reason: Reason
    /// The run that it is in; 0 for none.
    package let epoch: UInt32
    /// The first packet of that run which no cache has delivered.
    var firstMissing: Int64?

    /// A return for `reason`, to the run `epoch`.
    package init(_ reason: Reason, epoch: UInt32) { (self.reason, self.epoch) = (reason, epoch) }

    /// It takes no children until it has shown that the stream reaches it.
    var isLeaf: Bool { reason != .nextStream }
}
