internal import FreshetCore
internal import FreshetEngine
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetWire

/// From what was seen of a group or a local port to causes and remedies.
struct StreamDiagnosis {
    /// Fewer packets may be strays.
    static let leastPacketCount = 3
    /// The kernel's counters cover all traffic of the host; so many packets stand out.
    private static let leastCounted = 15
    /// A querier asks every 125 s by default (RFC 3376 §8.2).
    private static let queryInterval = Nanoseconds.seconds(130)

    private let seen: StreamObservations
    private var url: StreamURL { seen.url }
    private var isGroup: Bool { url.address.isMulticast }
    private var port: UInt16 { url.address.port }
    private var seconds: Int64 { (seen.duration.count + 500_000_000) / 1_000_000_000 }

    init(_ seen: StreamObservations) { self.seen = seen }

    /// The checks that passed and what is wrong, in the order of a packet's path.
    var findings: [Finding] {
        if let failure = seen.listenFailure {
            let remedy =
                failure.errno == .addressInUse ? "stop that program for this check" : "correct the URL"
            return [.problem(.cannotListen, failure.message, remedy)]
                + (bestFlow.map { [.ok("\(url.address.host) arrives on \($0.interface)")] } ?? [])
        }
        let streams = seen.senders.filter { sender in !seen.senders.contains(where: sender.repairs) }
            .sorted { $0.packetCount > $1.packetCount }
        if let main = streams.first(where: { main in
            !streams.contains { main.repeats($0) && main.follows($0) }
        })
            ?? streams.first
        {
            let others = streams.filter { $0.address != main.address || $0.ssrc != main.ssrc }
            return [listening] + reception(of: main, beside: others)
        }
        // Without its source, such a group is silent whatever the network does.
        if listening.cause == .wrongSource, bestFlow == nil { return [listening] }
        return [listening] + (bestFlow.map(misdirection) ?? absence)
    }

    private var listening: Finding {
        guard isGroup else { return .ok("listening on \(url.address)") }
        guard let name = seen.chosen else {
            let device = bestFlow?.interface ?? "NAME"
            let route = url.address.family == .ipv4 ? "ip route add 224.0.0.0/4" : "ip -6 route add ff00::/8"
            return .problem(
                .noRoute, "there is no route to \(url.address.host), so no interface is chosen",
                "add interface=\(device) to the URL's options, or run: \(route) dev \(device)")
        }
        guard interface(name)?.isUp != false else {
            return .problem(
                .interfaceDown, "interface \(name) is down, or has no carrier",
                "check its cable, and run: ip link set \(name) up")
        }
        if url.address.isSourceSpecific, url.source == nil {
            let sender = (seen.senders.first?.address ?? bestFlow?.source)?.host ?? "ADDRESS"
            return .problem(
                .wrongSource, "\(url.address.host) is a source-specific group, and the URL names no source",
                "add source=\(sender) to the URL's options")
        }
        let reason = url.interface == nil ? "chosen by the routing table" : "as the URL says"
        let origin = url.source.map { " from \($0.host)" } ?? ""
        return .ok("joined \(url.address.host)\(origin) on \(name), \(reason)")
    }

    private func interface(_ name: String?) -> StreamObservations.Interface? {
        seen.interfaces.first { $0.name == name }
    }

    // MARK: The stream arrives

    private func reception(of main: SenderTally, beside others: [SenderTally]) -> [Finding] {
        let flow = seen.flows.first { $0.source.mapped == main.address.mapped && $0.port == port }
        let ttl = flow?.ttl.map { ", TTL \($0)" } ?? ""
        var found: [Finding] = [
            .ok(
                "\(main.packetCount) packets of \(main.ssrc == nil ? "raw UDP" : "RTP") from \(main.address), "
                    + "\(main.bitsPerSecond / 1000) kbit/s with a peak of \(main.bursts.peak.highestBitRate / 1000) "
                    + "over 100 ms\(ttl)")
        ]
        found += SenderDiagnosis(main, beside: others, isGroup: isGroup).findings
        let repair = RepairDiagnosis(seen, of: main)
        found += [
            signature, buffer(for: main), fragmentation(of: main, flow), repair.finding, repair.tightMTU,
        ]
        .compactMap { $0 }
        found += [loss(of: main, remedy: repair.lossRemedy), stop].compactMap { $0 }
        found += health(of: main)
        if let name = seen.chosen, let querier = seen.queriers[name] {
            found.append(.ok("\(querier.host) sends membership queries on \(name)"))
        } else if seen.hasCapture, seen.duration >= StreamDiagnosis.queryInterval, let querier = noQuerier {
            found.append(querier)
        }
        return found
    }

    private var signature: Finding? {
        guard let signer = url.signer else { return nil }
        if let sender = seen.senders.first(where: \.isAuthentic) {
            return .ok("\(sender.address) signs with the URL's key")
        }
        return .problem(
            .signature, "no sender signs with signer=\(signer), so a receiver drops all packets",
            "use the signer= that the source prints; it must send with --sign")
    }

    private func buffer(for sender: SenderTally) -> Finding? {
        let milliseconds = seen.bufferByteCount * 8_000 / max(1, sender.bitsPerSecond)
        guard milliseconds < 100 || seen.overflowCount > 0 else { return nil }
        let wanted = max(4 << 20, sender.bitsPerSecond / 40)
        return .warning(
            .buffer,
            "the receive buffer of \(seen.bufferByteCount) bytes holds \(milliseconds) ms of the stream"
                + (seen.overflowCount > 0 ? ", and \(seen.overflowCount) packets overflowed it" : ""),
            "run: sysctl -w net.core.rmem_max=\(wanted)"
                + (wanted > 4 << 20 ? "; and add buffer_size=\(wanted) to the URL's options" : ""))
    }

    private var headerByteCount: Int { PacketSizeAdvice.headerByteCount(isIPv4: url.address.family == .ipv4) }

    private func fragmentation(of sender: SenderTally, _ flow: StreamObservations.Flow?) -> Finding? {
        let size = sender.largestByteCount + headerByteCount
        guard let mtu = flow?.fragmentByteCount ?? interface(seen.chosen)?.mtu, mtu < size else { return nil }
        return .warning(
            .mtu, "packets of \(size) bytes exceed the path's MTU of about \(mtu) and arrive in fragments",
            smallerPackets(mtu, byteCount: sender.largestByteCount))
    }

    /// The remedy for datagrams of `byteCount` bytes. If that is unknown, it names the figures for both kinds of stream.
    private func smallerPackets(_ mtu: Int, byteCount: Int? = nil) -> String {
        let isIPv4 = url.address.family == .ipv4
        return
            "send with \(PacketSizeAdvice.option(fitting: mtu, insteadOf: byteCount, isIPv4: isIPv4)), or raise the MTU"
    }

    private func loss(of sender: SenderTally, remedy: String) -> Finding? {
        let (lost, sent) = (sender.lostCount - seen.overflowCount, sender.lostCount + sender.packetCount)
        guard lost > 0 else { return nil }
        if sender.losesInBursts {
            return .warning(
                .bursts,
                "the network lost \(lost) of \(sent) packets, in bursts of the sender that a link cannot queue",
                "send with --smoothing 700ms, or use smaller keyframes or a faster link")
        }
        return .warning(.loss, "the network lost \(lost) of \(sent) packets", remedy)
    }

    private func health(of sender: SenderTally) -> [Finding] {
        guard let health = seen.health, let first = seen.senders.first, first.address == sender.address,
            first.ssrc == sender.ssrc
        else { return [] }
        var found = health.programs.map { Finding.ok($0.text) }
        // Packets that the network has lost are reported already.
        if let errors = health.counts.text(of: { $0.isDamage && ($0 != .continuity || sender.lostCount == 0) }
        ) {
            let path =
                sender.ssrc == nil ? ", and the network: raw UDP does not show which has lost packets" : ""
            found.append(
                .warning(
                    .damage, "the transport stream is damaged (TR 101 290 errors: \(errors))",
                    "check the encoder or tuner that feeds the sender" + path))
        }
        if let errors = health.counts.text(of: { !$0.isDamage }) {
            found.append(
                .warning(
                    .timing, "tables or timestamps are late or wrong (TR 101 290 errors: \(errors))",
                    "if a player has trouble, check the settings of the encoder's muxer"))
        }
        return found
    }

    private var stop: Finding? {
        guard seen.finalSilence >= .seconds(2) else { return nil }
        return .warning(
            .silence,
            "the stream stopped \(seen.finalSilence.count / 1_000_000_000) s before the end of the check",
            "check that the sender still runs" + (isGroup ? ", and that the network has a querier" : ""))
    }

    // MARK: It arrives at this host, but not at the receiver

    /// The flow to the port that is most like the one wanted.
    private var bestFlow: StreamObservations.Flow? {
        func rank(_ flow: StreamObservations.Flow) -> (Int, Int, Int) {
            (
                flow.source.mapped == (url.source ?? flow.source).mapped ? 1 : 0,
                flow.interface == seen.chosen ? 1 : 0,
                flow.packetCount
            )
        }
        return seen.flows.filter { $0.port == port && $0.packetCount >= StreamDiagnosis.leastPacketCount }
            .max { rank($0) < rank($1) }
    }

    private func misdirection(of flow: StreamObservations.Flow) -> [Finding] {
        var found: [Finding] = []
        if isGroup, flow.interface != seen.chosen {
            found.append(
                .problem(
                    .wrongInterface,
                    "the group arrives on another interface: \(flow.interface)"
                        + (seen.chosen.map { ", not \($0)" } ?? ""), "use \(corrected(for: flow))"))
        }
        if let source = url.source, source.mapped != flow.source.mapped {
            found.append(
                .problem(
                    .wrongSource,
                    "the group arrives from another source: \(flow.source.host), not \(source.host)",
                    "use \(corrected(for: flow))"))
        }
        if !flow.isDelivered { found.append(filter(of: flow)) }
        return found.isEmpty ? absence : found
    }

    private func corrected(for flow: StreamObservations.Flow) -> String {
        "'\(url)?interface=\(flow.interface)\(url.source == nil ? "" : "&source=\(flow.source.host)")'"
    }

    /// What drops a flow that was captured and not delivered.
    private func filter(of flow: StreamObservations.Flow) -> Finding {
        let (mode, back) = (interface(flow.interface)?.reversePathFilter ?? 0, seen.routes[flow.source])
        let arriving = "packets from \(flow.source.host) arrive on \(flow.interface)"
        // The loose mode is strict on an interface without an address; the counter tells.
        if mode != 0, back?.interface != flow.interface,
            mode == 1 || back == nil || seen.drops.reversePathCount > 0
        {
            let reason = back.map { "the route back leads by \($0.interface)" } ?? "there is no route back"
            return .problem(
                .reversePathFilter, "\(arriving), and rp_filter drops them: \(reason)",
                "run: ip route add \(flow.source.host) dev \(flow.interface); or: \(filterOff([flow.interface]))"
            )
        }
        if let size = flow.fragmentByteCount {
            return .problem(
                .mtu,
                "\(arriving) in fragments (MTU about \(size)), which are lost or which a firewall drops",
                smallerPackets(size))
        }
        if let check = seen.repair, check.answered?.wantsHalves == true {
            let count = PacketSizeAdvice.count(
                insteadOf: check.answerByteCount, isIPv4: url.address.family == .ipv4)
            return .problem(
                .mtu, "\(arriving), and this host's firewall drops the long ones, as a small MTU would",
                "send with --ts-packets \(count), or remove that rule")
        }
        return .problem(.firewall, "\(arriving), and this host's firewall drops them", openPorts)
    }

    private func filterOff(_ names: [String]) -> String {
        // sysctl writes a dot in an interface's name as a slash.
        let keys = (["all"] + names).map {
            "net.ipv4.conf.\(String($0.map { $0 == "." ? "/" : $0 })).rp_filter=0"
        }
        return "sysctl -w " + keys.joined(separator: " ")
    }

    private var openPorts: String {
        "allow incoming UDP to \(isGroup ? url.address.host + " " : "")ports \(port) to \(min(65_535, Int(port) + 4))"
            + (isGroup ? ", and \(queryProtocol)" : "")
            + "; nft list ruleset or iptables-save shows the rules"
    }

    // MARK: No packet for the port was seen

    private var absence: [Finding] {
        if let counted = countedDrops { return [counted] }
        if let missing = missingMedia { return [missing] }
        if let beside = otherPorts { return [beside] }
        let location = isGroup ? "on any interface" : "at this port"
        var found: [Finding] = [
            .problem(
                .silence, "nothing came \(location) in \(seconds) s",
                "check that the sender runs and sends to "
                    + (url.address.isAny ? "this host, port \(port)" : "\(url.address)")
            )
        ]
        found += [sharedMembership, hopLimit, seen.hasCapture ? noQuerier : nil].compactMap { $0 }
        if let link = interface(seen.chosen), link.mtu < 1358 + headerByteCount {
            found.append(
                .warning(
                    .mtu, "\(link.name) has an MTU of \(link.mtu), and may drop full packets",
                    smallerPackets(link.mtu)))
        }
        if !seen.hasCapture {
            found.append(
                .warning(
                    .unprivileged,
                    "without CAP_NET_RAW, packets that this host drops and membership queries are not seen",
                    "run this check as root"))
        }
        return found
    }

    /// Without a capture, the kernel's counters show drops, though not of which packets.
    private var countedDrops: Finding? {
        if seen.hasCapture { return nil }
        let filtering = seen.interfaces.filter { $0.isUp && $0.reversePathFilter != 0 && $0.name != "lo" }
            .map(\.name)
        let drops = seen.drops.beyond(seen.backgroundDrops)
        if !filtering.isEmpty, drops.reversePathCount >= StreamDiagnosis.leastCounted {
            return .problem(
                .reversePathFilter,
                "rp_filter dropped \(drops.reversePathCount) packets, probably the stream's",
                "add a route to the sender by the stream's interface; or run: \(filterOff(filtering))")
        }
        guard isGroup, drops.filteredCount >= StreamDiagnosis.leastCounted + 2 * seen.interfaces.count else {
            return nil
        }
        return .problem(
            .firewall,
            "\(drops.filteredCount) multicast packets arrived, and this host's firewall probably dropped them",
            openPorts)
    }

    /// A Freshet sender's reports arrive without its media. A retransmission on the RTCP port shows the cause.
    private var missingMedia: Finding? {
        guard let check = seen.repair, let (status, sender) = check.lonelyStatus else { return nil }
        let text = "the RTCP of \(sender.host) arrives, and its media does not"
        if check.answered?.wantsHalves == false {
            return .problem(
                .firewall, "\(text), though a longer retransmission does: a firewall blocks port \(port)",
                "allow UDP to port \(port), at this host and on the way")
        }
        let payload = Int(status.report.octetCount / max(1, status.report.packetCount))
        let byteCount =
            check.answered != nil
            ? check.answerByteCount : PacketSizeAdvice.fullByteCount(meanPayload: payload)
        let count = PacketSizeAdvice.count(insteadOf: byteCount, isIPv4: url.address.family == .ipv4)
        guard check.answered != nil else {
            return .problem(
                .mtu, "\(text): the path's MTU is too small, or a firewall blocks port \(port)",
                "send with --ts-packets \(count); if that does not help, allow UDP to port \(port)")
        }
        return .problem(
            .mtu, "\(text): the path's MTU is too small, and fragments are dropped",
            "send with --ts-packets \(count), or raise the MTU")
    }

    private var otherPorts: Finding? {
        let flows = seen.flows.filter {
            $0.port != port && $0.packetCount >= StreamDiagnosis.leastPacketCount
        }
        if let control = flows.first(where: { Int($0.port) == Int(port) + 1 }),
            control.packetCount < 10 * (seconds + 1)
        {
            return .problem(
                .mtu,
                "the RTCP of \(control.source.host) arrives on \(control.interface), and its media does not",
                "a link's MTU is too small, or a firewall on the path blocks port \(port); try sending with --ts-packets 4"
            )
        }
        guard let flow = flows.max(by: { $0.packetCount < $1.packetCount }) else { return nil }
        return .problem(
            .wrongPort, "the group arrives on \(flow.interface) at another port: \(flow.port), not \(port)",
            "use '\(url.scheme.rawValue)://\(url.address.with(port: flow.port))?interface=\(flow.interface)'")
    }

    private var sharedMembership: Finding? {
        guard seen.isHeldElsewhere else { return nil }
        return .warning(
            .sharedMembership,
            "another process of this host holds the group, so joining it sends no \(queryProtocol) report",
            "stop all its receivers here and check again; "
                + "if it then arrives, enable a querier and allow incoming \(queryProtocol)"
        )
    }

    private var hopLimit: Finding? {
        guard isGroup else { return nil }
        let remedy = "send with --ttl 16, and check that the routers forward multicast"
        guard let source = url.source, let route = seen.routes[source] else {
            return .warning(
                .ttl, "a sender's default TTL of 1 passes no router", "if it is on another subnet, " + remedy)
        }
        guard let gateway = route.gateway else { return nil }
        let behind = "\(source.host) is behind the router \(gateway.host)"
        if let ttl = url.ttl, ttl <= 1 {
            return .problem(.ttl, "\(behind), which a TTL of \(ttl) does not pass", remedy)
        }
        return .warning(.ttl, "\(behind), which a sender's default TTL of 1 does not pass", remedy)
    }

    private var queryProtocol: String { url.address.family == .ipv4 ? "IGMP" : "MLD" }

    private var noQuerier: Finding? {
        guard let name = seen.chosen, name != "lo", seen.queriers[name] == nil else { return nil }
        let isSure = seen.duration >= StreamDiagnosis.queryInterval
        return .warning(
            .noQuerier,
            "no \(queryProtocol) querier was heard on \(name) in \(seconds) s; "
                + "without one, snooping switches drop the group",
            (isSure ? "" : "queries come every 125 s, so check with --for 130s; then ")
                + "enable the querier on a switch or router")
    }
}
