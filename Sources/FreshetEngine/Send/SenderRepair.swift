internal import FreshetCore
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// What a sender keeps to send it again.
struct HistoryOptions {
    /// How long; zero: nothing is kept, and no request heard.
    var duration: Nanoseconds
    /// Repair bytes per hundred bytes of media, at most.
    var budgetPercent: Int

    /// The most packets kept: they come out of the loop's pool, which the line needs too.
    static let packetLimit = 4096
    /// The most packets kept for a group.
    static let groupPacketLimit = 1024

    var isKept: Bool { duration > .zero }

    static let parameters = [
        StageParameter(
            "history", .duration, default: "1s",
            "how long packets are kept for retransmission; 0: none are kept"),
        StageParameter(
            "repair-budget", .integer(0...1000), default: "100",
            "the most retransmitted bytes per hundred bytes of media"),
    ]

    /// As `arguments` say; what is kept at all is kept for as long as receivers wait for it, their `latency`.
    init(_ arguments: StageArguments, latency: Nanoseconds? = nil) {
        let given = arguments.duration("history") ?? .zero
        duration = given == .zero ? .zero : max(given, latency ?? .zero)
        budgetPercent = arguments.integer("repair-budget") ?? 0
    }
}

/// The sending side of repair, at its sockets: keeps what was sent, reads the requests that come back to the control
/// ports, and sends again what they ask for. The rules are those of ``RepairSender``.
final class SenderRepair {
    /// How much of a batch of control datagrams is read in one turn: a flood of requests must not stop the media.
    private static let batchLimit = 8

    /// How long packets that have gone wait to be given to the histories together, and how many at most. After an idle
    /// wait all that a history touches is out of the caches; several cost little more than one.
    private static let settlingInterval = Nanoseconds.milliseconds(10)
    private static let settlingLimit = 8

    /// At the end: how long a silence shows that nobody misses anything, and how long it may take at most.
    private static let lingerSilence = Nanoseconds.milliseconds(400)
    private static let lingerLimit = Nanoseconds.seconds(3)

    // Unchecked exclusivity: belongs to one stage on one thread.
    @exclusivity(unchecked) private var gone = PacketBatch(capacity: settlingLimit)
    @exclusivity(unchecked) private var goneSince = Instant.zero
    @exclusivity(unchecked) private var node: RepairSender
    @exclusivity(unchecked) private var peers: PeerTable
    /// By peer: its channel, where its media goes, and who last spoke for it.
    @exclusivity(unchecked) private var places: [(channel: Int, media: SocketAddress, control: SocketAddress)]
    private let poller: Poller
    /// One for each group that the stream goes to.
    private let sources: ObjectTable<GroupSource>
    /// When a known peer last asked for something, or reported.
    @exclusivity(unchecked) private var lastHeard: Instant?
    @exclusivity(unchecked) private var lingerStart: Instant?
    private let datagram = UnsafeMutableRawBufferPointer.allocate(byteCount: 1500, alignment: 8)
    @exclusivity(unchecked) private(set) var deadline: Instant?
    /// What receivers report of their loss.
    @exclusivity(unchecked) private var worstLoss = WorstLoss()
    @exclusivity(unchecked) private var stream = StreamIdentity()
    /// Somebody may ask for himself: not all that is sent goes to groups of which every member can be heard.
    private let hasPeersOfOne: Bool
    /// Why somebody's requests are not heard; `nil` when all are.
    private(set) var trouble: String?

    /// Hears requests at the control ports of `destinations`; its descriptor is readable when `monitor` is, too.
    init(
        _ history: HistoryOptions, name: CanonicalName, _ destinations: borrowing DestinationSet,
        monitor: Int32, random: inout PRNG
    ) throws(StageError) {
        var configuration = RepairSender.Configuration(name: name)
        configuration.historyDuration = history.duration
        configuration.historyCapacity = HistoryOptions.packetLimit
        configuration.budgetPercent = history.budgetPercent
        configuration.makesParity = true
        node = RepairSender(configuration, random: random.split(by: 2))
        places = (0..<destinations.channelCount).flatMap { channel in
            destinations.channel(channel).mediaAddresses.map { (channel, $0, $0) }
        }
        peers = PeerTable(
            places.map {
                .init(channel: $0.channel, address: $0.media.peerAddress, isGroup: $0.media.isMulticast)
            })
        hasPeersOfOne = destinations.requests.joined().contains {
            $0.url.scheme != .udp
                && (!$0.url.address.isMulticast || $0.url.scheme == .rist)
        }
        do {
            var sources: [GroupSource] = []
            for (index, requests) in destinations.requests.enumerated() {
                for request in requests where request.hasMembers {
                    // Who cannot be heard costs repair, not the stream.
                    do {
                        sources.append(try GroupSource(request, history, index: index, random: &random))
                    } catch {
                        trouble = "NACKs from \(request.url.address) cannot be received: \(error.message)"
                    }
                }
            }
            poller = try Poller()
            if monitor >= 0 { try poller.add(monitor, tag: 0) }
            for source in sources { try poller.add(source.descriptor, tag: 0) }
            self.sources = ObjectTable(sources)
            for index in 0..<destinations.channelCount {
                try poller.add(destinations.channel(index).control.number, tag: UInt64(index))
            }
        } catch { throw .failure(error.message) }
    }

    deinit { datagram.deallocate() }

    /// What becomes readable with requests.
    var descriptor: Int32 { poller.number }

    /// `packet` has gone; it is kept, to be sent again.
    @inline(__always)
    func note(_ packet: consuming Packet, now: Instant) {
        if gone.isEmpty { goneSince = now }
        let isOfNewStream = stream != StreamIdentity(packet.info)
        stream = StreamIdentity(packet.info)
        gone.append(packet)
        let isDue =
            gone.count >= SenderRepair.settlingLimit || now - goneSince >= SenderRepair.settlingInterval
        if isDue || isOfNewStream { settle(now: now) }
    }

    /// Gives the histories what has gone since the last time.
    @inline(never)
    private func settle(now: Instant) {
        while let packet = gone.popFirst() {
            if hasPeersOfOne { node.note(packet, now: now) }
            for index in sources.indices where sources.with(index, { $0.note(packet, now: now) }) {
                deadline = now
            }
        }
    }

    /// Interfaces have changed: joins the groups again where the memberships went with them.
    func confirm() {
        for index in sources.indices { sources[index].confirm() }
    }

    /// True when requests wait to be read, or an answer is due.
    @inline(__always)
    func isDue(_ context: borrowing StageContext) -> Bool {
        context.isControlReadable || (deadline.map { $0 <= context.now } ?? false)
    }

    /// At the end of the stream: true while somebody may still ask for its last packets.
    func isWanted(_ now: Instant) -> Bool {
        guard let lastHeard else { return false }
        let start = lingerStart ?? now
        lingerStart = start
        return now - start < SenderRepair.lingerLimit
            && now - max(lastHeard, start) < SenderRepair.lingerSilence
    }

    /// True when somebody to whom the media at `address` goes has spoken.
    func hasHeard(_ address: PeerAddress) -> Bool { peers.hasHeard(address) }

    /// Sends the last packet once more: whoever knows nothing of heartbeats has no other way to learn that it was lost.
    func sendLast(_ destinations: borrowing DestinationSet) {
        settle(now: goneSince)
        guard hasPeersOfOne, let last = node.keptNumbers?.upperBound else { return }
        _ = node.withKept(last) { destinations.sendAgain($0) }
    }

    /// Reads the requests that have come, and sends what is due.
    func run(_ destinations: borrowing DestinationSet, context: inout StageContext) {
        settle(now: context.now)
        if context.isControlReadable { read(destinations, context: &context) }
        if let deadline = node.nextDeadline, deadline <= context.now { node.advance(to: context.now) }
        sendRepairs(destinations, context: &context)
        sendReplies(destinations, now: context.now)
        deadline = node.nextDeadline
        for index in sources.indices {
            let source = sources[index]
            source.run(destinations, context: &context)
            deadline = earliest(deadline, source.deadline)
        }
    }

    private func read(_ destinations: borrowing DestinationSet, context: inout StageContext) {
        var isDrained = true
        for index in sources.indices {
            let source = sources[index]
            let isQuiet = source.hear(limit: SenderRepair.batchLimit, context: &context) {
                hear($0, from: $1, source, context: &$3)
            }
            if !isQuiet { isDrained = false }
        }
        for index in 0..<destinations.channelCount {
            let control = destinations.channel(index).control
            let isQuiet = control.read(limit: SenderRepair.batchLimit, context: &context) {
                take($0, from: $1, at: index, destinations, context: &$3)
            }
            if !isQuiet { isDrained = false }
        }
        context.isControlReadable = !isDrained
    }

    /// A datagram came to control port `index`: from a member of a group who has something to say to its source
    /// alone, or from somebody to whom something is sent.
    private func take(
        _ packet: borrowing Packet, from sender: SocketAddress, at index: Int,
        _ destinations: borrowing DestinationSet, context: inout StageContext
    ) {
        if let place = sources.indices.first(where: { sources[$0].index == index }) {
            return hear(packet, from: sender, sources[place], context: &context)
        }
        guard let control = CompoundPacket(parsing: packet.bytes, allowsReducedSize: true),
            let peer = peers.peer(of: sender.peerAddress, channel: index)
        else { return context.counters.add(.foreign) }
        places[Int(peer.number)].control = sender
        lastHeard = context.now
        note(control, context: &context)
        node.read(packet.bytes, from: peer, now: context.now)
        // At once, while it is known who asked: others may speak for the same destination.
        sendReplies(destinations, now: context.now)
    }

    /// The worst loss that a receiver has reported lately, in parts per million.
    func worstLoss(_ now: Instant) -> Int { worstLoss.partsPerMillion(now: now) }

    /// Reads what a datagram reports of the loss of this stream.
    private func noteLoss(_ control: CompoundPacket, now: Instant) {
        var packets = control
        while let packet = packets.next() {
            if let report = GroupReport(packet), report.mediaSSRC == stream.ssrc {
                worstLoss.note(ssrc: report.senderSSRC, fraction: report.fractionLost, now: now)
            } else if packet.kind == RTCPPacket.Kind.receiverReport, let reporter = packet.ssrc {
                for index in 0..<packet.reportBlockCount {
                    guard let block = packet.reportBlock(at: index), block.ssrc == stream.ssrc else {
                        continue
                    }
                    worstLoss.note(ssrc: reporter, fraction: block.fractionLost, now: now)
                }
            }
        }
    }

    private func hear(
        _ packet: borrowing Packet, from sender: SocketAddress, _ source: GroupSource,
        context: inout StageContext
    ) {
        if source.ignores(packet.bytes) { return }
        lastHeard = context.now
        if let control = CompoundPacket(parsing: packet.bytes, allowsReducedSize: true) {
            note(control, context: &context)
        }
        source.read(packet.bytes, from: sender, now: context.now)
    }

    /// Counts a datagram that asks for packets, and reads what it reports.
    private func note(_ control: CompoundPacket, context: inout StageContext) {
        if control.hasRequest { context.counters.add(.requestsIn) }
        noteLoss(control, now: context.now)
    }

    private func sendRepairs(_ destinations: borrowing DestinationSet, context: inout StageContext) {
        while let repair = node.nextRepair(pool: context.pool, now: context.now) {
            let place = places[Int(repair.peer.number)]
            context.counters.add(repair.isParity ? .parityOut : .repairsOut)
            send(repair.takePacket(), destinations.channel(place.channel), to: place.media, context: &context)
        }
    }

    /// A function of its own: in the loop the compiler puts each repair on the heap.
    private func send(
        _ packet: borrowing Packet, _ channel: SocketGroup, to address: SocketAddress,
        context: inout StageContext
    ) {
        channel.sendMedia(packet.bytes, to: address)
        context.counters.add(.repairBytesOut, packet.byteCount)
    }

    private func sendReplies(_ destinations: borrowing DestinationSet, now: Instant) {
        while true {
            var bytes = MutableRawSpan(_unsafeBytes: datagram)
            guard let transmit = node.nextTransmit(into: &bytes, now: now) else { return }
            let place = places[Int(transmit.peer.number)]
            let reply = UnsafeRawBufferPointer(rebasing: datagram[..<transmit.byteCount])
            destinations.channel(place.channel).control.send(
                RawSpan(_unsafeBytes: reply), to: place.control)
        }
    }
}
