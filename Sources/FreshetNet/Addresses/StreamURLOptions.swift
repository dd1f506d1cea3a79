package import FreshetCore

/// The options in the query of an `rtp://`, `rist://` or `udp://` URL: Freshet's own, and those of FFmpeg and librist
/// translated into them. An option that Freshet cannot honour is refused.
package enum StreamURLOptions {
    /// Freshet's own options, for help and messages.
    package static let own: [(key: String, value: String, help: String)] = [
        ("interface", "NAME", "network interface to join on or send by, by name or address"),
        ("source", "ADDRESS", "receiver: accept only this sender (SSM); also written SOURCE@GROUP:PORT"),
        ("ttl", "N", "time to live (hop limit) of packets sent"),
        ("latency", "DURATION", "receiver: as --latency; sender: keep packets this long for retransmission"),
        ("control", "on|off", "RTCP on the next port (default on)"),
        ("signer", "KEY", "receiver: accept only packets signed with this key, which freshet keys prints"),
        ("max-age", "DURATION", "with signer=: drop packets signed longer ago (default 5min; 0: no limit)"),
        ("dscp", "N", "DSCP mark of all that is sent, NACKs and retransmissions too; 0 to 63"),
        ("loopback", "on|off", "sender: deliver multicast to this host too (default on)"),
        ("hello", "DURATION", "rist:// sender: how long to wait for the receiver before starting"),
    ]

    /// The options of FFmpeg and librist that are understood, for help.
    package static let foreign = [
        "localaddr", "sources", "pkt_size", "buffer_size", "fifo_size", "timeout", "buffer",
    ]

    /// What FFmpeg reads from a `udp://` or `rtp://` URL, and libRIST from a `rist://` URL, beside ``foreign``.
    private static let ofFFmpeg: Set<String> = [
        "bitrate", "block", "broadcast", "burst_bits", "connect", "dscp", "fec", "local_port",
        "local_rtcpport",
        "local_rtpport", "localport", "localrtcpport", "localrtpport", "overrun_nonfatal", "reuse",
        "reuse_socket", "rtcp_port", "rtcpport", "ttl", "udplite_coverage", "write_to_source",

        "aes-type", "bandwidth", "buffer-max", "buffer-min", "cname", "compression", "congestion-control",
        "encryption", "keepalive-interval", "key-rotation", "max-retries", "miface", "min-retries",
        "password",
        "profile", "reorder-buffer", "return-bandwidth", "rist_profile", "rtt", "rtt-max", "rtt-min",
        "secret",
        "session-timeout", "timing-mode", "username", "virt-dst-port", "weight",
    ]

    /// The options of `url` that FFmpeg would ignore.
    package static func unknownToFFmpeg(in url: URLParts) -> [(key: String, value: Substring)] {
        let options = (try? url.options(separatedBy: "&?")) ?? []
        return options.filter { !foreign.contains($0.key) && !ofFFmpeg.contains($0.key) }
    }

    /// The options of `url` under Freshet's names. Beside ``own`` these are `timeout`, `ts-packets` and `socket-buffer`.
    package static func read(_ url: URLParts) throws(StageError) -> [(key: String, value: String)] {
        var options: [(key: String, value: String)] = []
        for (key, escaped) in try url.options(separatedBy: "&?") {
            // The percent sign of an IPv6 zone is often not escaped.
            let isAddress = SocketAddress(String(escaped), port: 0) != nil
            let value = (isAddress ? nil : PercentText.plain(escaped)) ?? String(escaped)
            if own.contains(where: { $0.key == key }) {
                options.append((key, value))
            } else if let option = try translate(key, value, url) {
                options.append(option)
            }
        }
        return options
    }

    /// `nil` for an option that asks for what Freshet does anyway.
    private static func translate(
        _ key: String, _ value: String, _ url: URLParts
    ) throws(StageError) -> (key: String, value: String)? {
        let port = Int(try url.port(from: 1) ?? 0)
        switch key {
        case "localaddr", "miface":
            return SocketAddress(value, port: 0)?.isAny == true ? nil : ("interface", value)
        case "sources": return ("source", value)
        case "pkt_size": return ("ts-packets", "\(try transportPacketCount(value, url))")
        case "buffer_size" where url.scheme == "rist", "buffer" where url.scheme == "rist":
            return ("latency", value)
        case "buffer_size": return ("socket-buffer", "\(try number(value, 0...Int(Int32.max), key, url))")
        case "fifo_size": return ("socket-buffer", "\(try number(value, 0...Int(Int32.max), key, url) * 188)")
        case "timeout": return ("timeout", try timeout(value, url))
        case "overrun_nonfatal", "reuse", "reuse_socket", "broadcast", "connect": return nil
        case "localport", "local_port", "localrtpport", "local_rtpport":
            if Int(value) == port { return nil }
            throw url.error("\(key) is not supported; a receiver listens on the URL's port, a sender on any")
        case "rtcpport", "rtcp_port", "localrtcpport", "local_rtcpport":
            if Int(value) == port + 1 { return nil }
            throw url.error("\(key) is not supported; RTCP uses the port after the URL's")
        case "profile", "rist_profile", "secret", "encryption", "aes-type":
            if key.hasSuffix("profile"), value == "0" || value == "simple" { return nil }
            throw url.error("\(key) is not supported; Freshet speaks RIST Simple Profile, without encryption")
        case "bitrate", "burst_bits":
            throw url.error(
                "\(key) is not supported; packets are paced by PCR, and --mux-rate sets a constant rate"
            )
        case "block": throw url.error("block is not supported; source=ADDRESS accepts one sender only")
        case "fec":
            throw url.error(
                "fec is not a URL option; use --fec 2022-1:10x5 to send it, or --fec on to receive it")
        default: throw url.unknownOption(key, known: own.map(\.key) + foreign)
        }
    }

    /// TS packets in a datagram of at most `value` bytes. A multiple of 188 is meant without the RTP header.
    private static func transportPacketCount(_ value: String, _ url: URLParts) throws(StageError) -> Int {
        let size = try number(value, 188...65_535, "pkt_size", url)
        let header = url.scheme == "udp" || size % 188 == 0 ? 0 : 12
        return max(1, min(7, (size - header) / 188))
    }

    /// FFmpeg counts microseconds. Less than a millisecond was probably meant in another unit.
    private static func timeout(_ value: String, _ url: URLParts) throws(StageError) -> String {
        guard let count = Int(value) else { return value }
        if count <= 0 { return "0" }
        if count < 1_000 {
            throw url.error("timeout counts microseconds, as in FFmpeg; write timeout=\(count)s for seconds")
        }
        return "\(count)us"
    }

    /// The whole number that `value` is.
    static func number(
        _ value: String, _ range: ClosedRange<Int>, _ key: String, _ url: URLParts
    ) throws(StageError) -> Int {
        guard let number = Int(value), range.contains(number) else {
            throw url.error(
                "\(key) must be a number from \(range.lowerBound) to \(range.upperBound), not '\(value)'")
        }
        return number
    }
}
