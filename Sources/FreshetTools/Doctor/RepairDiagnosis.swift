internal import FreshetNet
internal import FreshetOverlay

/// From a ``RepairCheck`` to a finding about the RTCP port, and to the remedy for loss that can work.
struct RepairDiagnosis {
    private let seen: StreamObservations
    private let sender: SenderTally
    /// `nil` if retransmission was not checked for this sender.
    private let check: RepairCheck?
    private var url: StreamURL { seen.url }
    private var port: Int { Int(url.address.port) + 1 }

    /// The diagnosis for the stream of `sender`.
    init(_ seen: StreamObservations, of sender: SenderTally) {
        self.seen = seen
        self.sender = sender
        check = sender.ssrc != nil && seen.repair?.ssrc == sender.ssrc ? seen.repair : nil
    }

    /// That retransmission works, or what blocks it. `nil` if the sender offers none, or if that is unknown.
    var finding: Finding? {
        if let failure = seen.controlFailure {
            return .warning(
                .cannotListen, "nothing can be retransmitted without the RTCP port: \(failure.message)",
                "free port \(port), or add control=off to the URL's options")
        }
        // While nothing is lost, the stream arrives whole without retransmissions.
        let blocked = sender.lostCount > 0 ? Finding.problem : Finding.warning
        switch check?.outcome {
        case .works: return working
        case .reportsDropped:
            return blocked(
                .rtcpBlocked,
                "the RTCP of \(sender.address.host) arrives for port \(port), and this host's firewall drops it, "
                    + "so nothing is retransmitted and the stream's end is not seen",
                "allow incoming UDP to \(controlPort); nft list ruleset or iptables-save shows the rules")
        case .requestsUnanswered(let count):
            if let failure = check?.sendFailure {
                return blocked(
                    .rtcpBlocked, "this host cannot send NACKs to \(nackPort): \(failure)",
                    "allow that outgoing UDP in this host's firewall, and check the route to the sender")
            }
            return blocked(
                .rtcpBlocked,
                "\(sender.address.host) offers retransmissions, and has answered none of \(count) NACKs to "
                    + "\(nackPort); a firewall at the sender or on the way drops them, or no route leads back",
                senderRemedy)
        case .notOffered, .noReports, .unknown, nil: return nil
        }
    }

    /// What to do about packets that the network loses.
    var lossRemedy: String {
        switch check?.outcome {
        case .reportsDropped, .requestsUnanswered:
            return "let RTCP pass as described above, so that they are retransmitted, or send with FEC"
        case .notOffered:
            return
                "the sender offers no retransmissions; send with FEC, or from Freshet with a --history above 0"
        case .noReports:
            return
                "no RTCP of the sender has come, so nothing is retransmitted; if it is Freshet, let UDP pass to "
                + "port \(port)\(seen.hasCapture ? "" : " (as root, this check sees whether this host drops it)"); "
                + "if it is other software, send with FEC"
        case .works, .unknown, nil: return "raise --latency to give retransmissions time, or send with --fec"
        }
    }

    private var controlPort: String {
        (url.address.isMulticast ? url.address.host + " " : "") + "port \(port)"
    }

    private var nackPort: String {
        guard let control = check?.senderControl else { return controlPort }
        return "\(control.host) port \(control.port)"
            + (url.takesMulticastNacks ? " or to \(controlPort)" : "")
    }

    private var senderRemedy: String {
        "allow UDP from this host to the sender's RTCP port, which is ephemeral"
            + (url.takesMulticastNacks ? ", or to \(controlPort) there" : "")
            + "; without a return path, send with --fec rlc:20%"
    }

    private var working: Finding {
        let path =
            check?.answered?.isMulticast == true ? " that are sent to the group, though none by unicast" : ""
        return .ok("RTCP arrives at port \(port), and the sender answers NACKs\(path)")
    }

    /// That the path carries the media and nothing longer.
    var tightMTU: Finding? {
        guard let check, check.answered?.wantsHalves == true else { return nil }
        let count = PacketSizeAdvice.count(
            insteadOf: sender.largestByteCount, isIPv4: url.address.family == .ipv4)
        return .warning(
            .mtu,
            "the path's MTU is only just enough for the media, so "
                + (check.hasFEC ? "its FEC is dropped and " : "") + "retransmissions come in halves",
            "send with --ts-packets \(count), or raise the MTU")
    }
}
