internal import FreshetNet
internal import FreshetOverlay

/// From what was seen of a relay tree to causes and remedies.
struct TreeDiagnosis {
    private let seen: TreeObservations
    private var url: ControlURL { seen.url }
    private var endpoint: String { "\(url.host) port \(url.port)" }

    init(_ seen: TreeObservations) { self.seen = seen }

    /// The checks that passed and what is wrong, in the order in which a viewer meets them.
    var findings: [Finding] {
        let route = Finding.ok("the route to \(url.host) leads by \(seen.interface)")
        let answer = Finding.ok("the coordinator at \(endpoint) answers, and its key is the expected one")
        let reached = seen.interface.isEmpty ? [] : [route]
        switch seen.control {
        case .unknownHost:
            return [
                .problem(
                    .unknownHost, "the name \(url.host) is not known",
                    "check its spelling and this host's DNS")
            ]
        case .noRoute:
            return [
                .problem(
                    .noRoute, "there is no route to \(url.host)",
                    "add one, or use the coordinator's address on this host's network in the URL")
            ]
        case .unreachable(let reason):
            return reached + [
                .problem(
                    .unreachable, reason ?? "the coordinator at \(endpoint) does not answer",
                    "check that it runs, and that no firewall blocks TCP port \(url.port)")
            ]
        case .refused(let reason): return reached + [refusal(reason)]
        case .noStream(let reason):
            return reached + [
                answer, .problem(.noStream, reason, "check the stream's name, and start its source"),
            ]
        case .open: return reached + [answer, stream] + udp + [mtu, nat, damage].compactMap { $0 }
        }
    }

    private func refusal(_ reason: String) -> Finding {
        let words = reason.split(separator: " ")
        let current = "use the whole join URL that the source or coordinator prints"
        if words.contains("pins;") {
            return .problem(
                .wrongPin, "the pin is wrong: the coordinator at \(endpoint) has another key", current)
        }
        if url.pin == nil, words.contains("untrusted") {
            return .problem(
                .wrongPin, "the URL has no pin, and no authority vouches for \(url.host)", current)
        }
        return .problem(
            .refused, "the coordinator refuses: \(reason)", "\(current), or give the token with --token-file")
    }

    private var stream: Finding {
        if seen.hasEnded { return .problem(.noStream, "the stream has ended", "start its source again") }
        if seen.source.isEmpty { return .problem(.noStream, "the stream has no source", "start its source") }
        return .ok(
            "the stream '\(url.name)' has a source and \(seen.viewerCount) viewer\(seen.viewerCount == 1 ? "" : "s")"
        )
    }

    private var damage: Finding? {
        guard seen.isSourceDamaged else { return nil }
        return .warning(
            .damage, "the transport stream is already damaged at the source",
            "check the encoder or tuner that feeds it")
    }

    private var udp: [Finding] {
        let all = seen.source + seen.reflectors
        let ports = Set(all.map(\.address.port)).sorted().map(String.init).joined(separator: ", ")
        if !all.isEmpty, !all.contains(where: \.hasAnswered) {
            let isHere = all.contains { $0.sendFailure == .notPermitted }
            return [
                .problem(
                    .udpBlocked,
                    isHere
                        ? "UDP is blocked by this host's firewall"
                        : "UDP is blocked: TCP reaches the coordinator, and nothing answers on UDP ports \(ports)",
                    "allow UDP to ports \(ports) and its answers"
                        + (isHere ? "" : ", here and at \(url.host)"))
            ]
        }
        var found = [source].compactMap { $0 }
        let silent = seen.reflectors.filter { !$0.hasAnswered }.map { String($0.address.port) }
        if !silent.isEmpty {
            found.append(
                .warning(
                    .udpBlocked,
                    "the coordinator's reflectors do not answer, so viewers behind a NAT cannot forward",
                    "allow UDP to \(url.host), ports \(silent.joined(separator: ", "))"))
        }
        return found
    }

    private var source: Finding? {
        if let port = seen.source.first(where: \.hasAnswered) {
            return .ok("the source answers on UDP at \(port.address)")
        }
        guard let port = seen.source.first, !seen.hasEnded else { return nil }
        if seen.source.allSatisfy({ $0.sendFailure == .networkUnreachable }) {
            return .problem(
                .noRoute, "there is no route to the source at \(port.address)", "add a route to its network")
        }
        if seen.isSourceMapped, port.sendFailure == nil {
            return .ok("UDP reaches the coordinator; the source is behind a NAT, and answers members only")
        }
        let blocker = port.sendFailure == .notPermitted ? " by this host's firewall" : ""
        return .problem(
            .udpBlocked, "UDP is blocked\(blocker) on the way to the source at \(port.address)",
            "allow UDP to port \(port.address.port) of \(port.address.host), and its answers")
    }

    private var mtu: Finding? {
        let isIPv4 = (seen.reflectors + seen.source).first?.address.family != .ipv6
        let header = PacketSizeAdvice.headerByteCount(isIPv4: isIPv4)
        func remedy(_ mtu: Int) -> String {
            "send with "
                + PacketSizeAdvice.option(fitting: mtu, insteadOf: seen.packetByteCount, isIPv4: isIPv4)
        }
        if seen.reflectors.contains(where: \.hasAnswered), seen.passingByteCount < seen.fullByteCount {
            let passesMedia = seen.passingByteCount >= seen.mediaByteCount
            return (passesMedia ? Finding.warning : Finding.problem)(
                .mtu,
                "small datagrams pass between this host and \(url.host), and the stream's "
                    + "\(passesMedia ? "FEC does" : "packets do") not: the path's MTU is too small",
                remedy(seen.passingByteCount + header) + ", or let fragments pass")
        }
        guard seen.mtu < seen.fullByteCount + header else { return nil }
        return .warning(
            .mtu, "the MTU of \(seen.mtu) on \(seen.interface) makes full packets travel in fragments",
            remedy(seen.mtu) + ", or raise the MTU")
    }

    private var nat: Finding? {
        guard Set(seen.reflectors.compactMap(\.sighting)).count > 1 else { return nil }
        return .warning(
            .nat, "this host is behind a symmetric NAT: it forwards only within its site",
            "to forward to others, use a host with a public address or behind another kind of NAT")
    }
}
