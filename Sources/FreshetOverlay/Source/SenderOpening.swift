package import FreshetCore
package import FreshetWire

/// How a stream to RIST receivers or through routers begins: first the reports alone, and then the media.
///
/// PIM routers drop a new source's first packets while they set up its state. That state is by address and not by port, so
/// reports set it up, and players ignore those. Only a file waits for routers, since a live stream would stay late.
///
/// libRIST, and FFmpeg with it, drops media until it has read an RTCP packet of the source with its name, and never learns
/// what it dropped. It answers the first one before it has read it; so a few more follow the answer, ahead of the media.
/// Receivers that never answer (one-way links, others than RIST's) are waited for no longer than their `hello=` says, and
/// are then reported; groups are not waited for at all. A stream has one beginning: all wait for the slowest, who must not
/// miss what has gone.
///
/// What a live source gave meanwhile leaves four times as fast as the stream runs, until it has caught up. A paced file
/// has not begun: its schedule starts when the first packet is taken.
package struct SenderOpening {
    /// How long answers are waited for where the address does not say.
    package static let defaultTimeout = Nanoseconds.seconds(1)
    /// How often the first packet goes: when it is lost, nobody knows that it was sent.
    package static let firstPacketCount = 3
    /// How long routers get to learn of a source.
    package static let routerDelay = Nanoseconds.milliseconds(400)
    /// How many reports follow the answers: one of them must come.
    private static let confirmationCount = 4
    /// Between two reports: until there are answers, and from then on.
    private static let greetingInterval = Nanoseconds.milliseconds(20)
    private static let confirmationInterval = Nanoseconds.milliseconds(10)
    /// How much faster than the stream what has waited leaves.
    private static let catchUpFactor: Int64 = 4

    /// Who is to answer, and how long each is waited for.
    private let awaited: [(address: PeerAddress, timeout: Nanoseconds)]
    private let passesRouters: Bool
    /// How long the media waits for routers.
    private var routerWait = Nanoseconds.zero
    /// When the first packet came.
    private var start: Instant?
    private var release: Instant?
    /// Everybody has answered, or had time enough: how many reports are still to follow.
    private var confirmationsLeft: Int?
    private var firstTimestamp: UInt32 = 0
    /// The stream flows freely.
    package private(set) var isOver: Bool
    /// When it is to be looked at again.
    package private(set) var deadline: Instant?

    /// An opening that waits for the RIST receivers among `destinations`, and for routers if the stream `passesRouters`.
    package init(_ destinations: [SenderDestination], passesRouters: Bool = false) {
        awaited = destinations.compactMap { destination in
            destination.helloTimeout.map { (destination.address, $0) }
        }
        self.passesRouters = passesRouters
        isOver = awaited.isEmpty && !passesRouters
    }

    /// True while the media waits for answers.
    package var isHolding: Bool { !isOver && release == nil }

    /// The first packet is there.
    package mutating func begin(_ first: PacketInfo, isFile: Bool = false, now: Instant) {
        routerWait = passesRouters && isFile ? SenderOpening.routerDelay : .zero
        if start == nil { start = now }
        firstTimestamp = first.rtpTimestamp
    }

    /// Looks whether everybody has answered, or there was time enough; true when the media may begin.
    package mutating func mayBegin(now: Instant, hasHeard: (PeerAddress) -> Bool) -> Bool {
        guard let start else { return false }
        let waited = now - start
        var silent = waited < routerWait ? routerWait : nil
        var longest = routerWait
        for (address, timeout) in awaited {
            longest = max(longest, timeout)
            guard waited < timeout, !hasHeard(address) else { continue }
            silent = min(silent ?? timeout, timeout)
        }
        if confirmationsLeft == nil, silent == nil { confirmationsLeft = SenderOpening.confirmationCount }
        if waited >= longest || confirmationsLeft == 0 {
            release = now
            deadline = nil
            return true
        }
        deadline = start + (silent ?? longest)
        return false
    }

    /// Time to the next report.
    package var reportInterval: Nanoseconds {
        confirmationsLeft == nil ? SenderOpening.greetingInterval : SenderOpening.confirmationInterval
    }

    /// A report is sent.
    package mutating func noteReport() {
        if let left = confirmationsLeft { confirmationsLeft = max(0, left - 1) }
    }

    /// Whether a packet with `timestamp` (90 kHz) may go already.
    package mutating func mayDepart(timestamp: UInt32, now: Instant) -> Bool {
        guard !isOver, let start, let release else { return true }
        let ticks = Int64(max(0, Int32(bitPattern: timestamp &- firstTimestamp)))
        let age = Nanoseconds(ticks * 100_000 / 9)
        let due = release + age / SenderOpening.catchUpFactor
        if due <= now { return true }
        if start + age >= now {
            end()
            return true
        }
        deadline = due
        return false
    }

    /// Nothing waits any more.
    package mutating func end() {
        isOver = true
        deadline = nil
    }
}
