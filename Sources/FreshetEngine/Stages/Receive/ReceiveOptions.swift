package import FreshetCore
package import FreshetNet
internal import FreshetOverlay

/// The parameters that both receiving stages have beside their address, read.
package struct ReceiveOptions {
    /// Whether a stage listens on the FEC ports.
    enum FECMode: String, CaseIterable {
        /// Beside groups, whose ports are shared. A unicast port may be meant for another stream.
        case auto
        case on, off
    }

    /// Where to listen: one address, or several by which one stream comes.
    var urls: [StreamURL]
    var interface: String?
    var source: SocketAddress?
    var timeout: Nanoseconds
    var stays: Bool
    var detectsFormat: Bool
    var probation: Int
    var batch: Nanoseconds
    /// What `batch` may grow to: see ``ReadInterval``.
    var longestBatch: Nanoseconds
    /// No `batch` is given, and the latency is fixed: see ``ReadBatching``.
    var choosesBatch: Bool
    var bufferByteCount: Int
    /// The user has requested that size.
    var hasStatedBuffer: Bool
    var hasControl: Bool
    var fec: FECMode
    var repair: RepairMode
    /// How long the downstream stages wait for what is missing; at first, when that fits itself to the link.
    var latency: Nanoseconds
    /// How long they wait follows from how long repairs take, and is said with each packet.
    var hasAutomaticLatency: Bool
    var congestion: CongestionMonitor.Mode
    /// Set for a signed stream.
    let authentication: Authenticator.Configuration?

    static let stayParameter = StageParameter(
        "stay", .flag, default: "false", "when the source ends its stream, wait for the next")

    static let onTimeoutParameter = StageParameter(
        "on-timeout", .choice(["end", "fail", "wait"]), default: "end",
        "what a timeout does to a stream that has begun, also one in the URL; wait: it has no effect at all")

    static let parameters =
        [
            StageParameter("interface", .text, default: "", "interface to listen on, by name or address"),
            StageParameter(
                "source", .text, default: "", "the sender's address, for source-specific multicast"),
            StageParameter(
                "timeout", .seconds, default: "0", "end after this long without a packet; 0: never"),
            onTimeoutParameter, stayParameter,
            StageParameter(
                "detect", .flag, default: "false",
                "accept both RTP and raw MPEG-TS, whatever the URL's scheme; the next stages must take both"),
            StageParameter(
                "probation", .integer(0...256), default: "0",
                "follow a sender without RTCP only after this many packets, which are held until then"),
            StageParameter(
                "batch", .duration, default: "0",
                "read the socket only this often: fewer wake-ups, more delay; left out: see record --batch"),
            StageParameter(
                "batch-max", .duration, default: "0",
                "with batch: read this rarely while no packet needs retransmission and no page watches"),
            StageParameter(
                "buffer", .integer(4096...1 << 30), default: "4194304", "bytes of the socket's receive buffer"
            ),
            StageParameter("control", .flag, default: "true", "receive RTCP on the next port"),
            StageParameter(
                "fec", .choice(FECMode.allCases.map(\.rawValue)), default: "auto",
                "receive FEC two and four ports above the stream's; auto: for multicast only"),
            StageParameter(
                "repair", .choice(RepairMode.allCases.map(\.rawValue)), default: "auto",
                "send NACKs for lost packets; auto: if the source offers retransmissions, and on rist://; digest: send "
                    + "ACK summaries to the group's designated receiver; designated: be that receiver"),
            StageParameter(
                "latency", .latency, default: "",
                "how long later stages wait for a lost packet, and so how long it is requested; auto: adapt to the time "
                    + "that retransmissions take; default: the URL's, or 200ms"),
        ] + CongestionParameters.all

    /// The URLs that `text` names, joined by commas.
    package static func urls(_ text: String) throws(StageError) -> [StreamURL] {
        var urls: [StreamURL] = []
        for part in StreamURL.split(list: text) { urls.append(try StreamURL(part)) }
        if urls.isEmpty {
            throw .usage("an address to listen on is needed: rtp://ADDRESS:PORT or udp://ADDRESS:PORT")
        }
        guard urls.count > 1 else { return urls }
        if urls.count > ReceiveOptions.pathLimit {
            throw .usage("a stream comes by at most \(ReceiveOptions.pathLimit) paths, not \(urls.count)")
        }
        if urls.contains(where: { $0.scheme == .udp }) {
            throw .usage("'\(text)': only RTP packets can be told apart when they come by several paths")
        }
        return urls
    }

    /// True for a URL that a receiver refuses, and that has only options of FFmpeg or libRIST.
    static func isOnlyForFFmpeg(_ text: String) -> Bool {
        guard let parts = try? URLParts(text), URLParts.Schemes.datagram.contains(text),
            StreamURL.split(list: text).count == 1, StreamURLOptions.unknownToFFmpeg(in: parts).isEmpty
        else { return false }
        guard let url = try? AssumedAddress.check({ () throws(StageError) in try StreamURL(text) }) else {
            return !parts.query.isEmpty || (try? parts.port(from: 1)) != nil
        }
        return url.address.isSourceSpecific && url.source == nil
    }

    /// The most paths by which one stream comes.
    static let pathLimit = 8

    /// True when the FEC ports beside `url` are opened.
    func listensForFEC(beside url: StreamURL) -> Bool {
        url.scheme != .udp && (fec == .on || fec == .auto && url.address.isMulticast)
    }

    /// A node with these options, still without its paths.
    var configuration: StreamNode.Configuration {
        var node = StreamNode.Configuration()
        node.isRTP = urls[0].scheme != .udp
        node.authentication = authentication
        // A signature shows both what a packet is and that it is no stray.
        node.detectsFormat = detectsFormat && authentication == nil
        node.probation = authentication == nil ? probation : 0
        node.repair = repair
        node.latency = latency
        node.hasAutomaticLatency = hasAutomaticLatency
        // A source may also answer a NACK with FEC, on the media port.
        node.decodesFEC = urls.contains(where: listensForFEC) || fec != .off && repair != .off
        // That is for one of many channels.
        node.expectsRepair = fec == .on || longestBatch == .zero
        return node
    }

    init(_ urls: [StreamURL], _ arguments: StageArguments) throws(StageError) {
        self.urls = urls
        authentication = try Authenticator.Configuration(urls)
        let name = arguments.text("interface")
        interface = name.isEmpty ? nil : name
        source = nil
        let sourceText = arguments.text("source")
        if !sourceText.isEmpty {
            guard let address = SocketAddress(sourceText, port: 0) else {
                throw .usage("\(arguments.descriptor.name): source must be an address, not '\(sourceText)'")
            }
            source = address
        }
        for url in urls where url.source == nil && source == nil && url.address.isSourceSpecific {
            throw .usage(
                "\(url.address.host) is a source-specific group; say whose: \(url)?source=ADDRESS")
        }
        timeout = arguments.duration("timeout") ?? .zero
        if timeout == .zero { timeout = urls.compactMap(\.timeout).max() ?? .zero }
        stays = arguments.flag("stay")
        congestion = CongestionParameters.mode(arguments)
        detectsFormat = arguments.flag("detect")
        probation = arguments.integer("probation") ?? 0
        batch = arguments.duration("batch") ?? .zero
        longestBatch = arguments.duration("batch-max") ?? .zero
        if longestBatch > .zero, batch == .zero || longestBatch < batch {
            throw .usage("\(arguments.descriptor.name): batch-max needs a batch that is not longer")
        }
        bufferByteCount = max(arguments.integer("buffer") ?? 0, urls.compactMap(\.bufferByteCount).max() ?? 0)
        hasStatedBuffer = arguments.isGiven("buffer") || urls.contains { $0.bufferByteCount != nil }
        hasControl = arguments.flag("control")
        fec = FECMode(rawValue: arguments.text("fec")) ?? .auto
        repair = RepairMode(rawValue: arguments.text("repair")) ?? .auto
        // Given to the stage, as to those behind, it counts more than the URL's.
        let isGiven = arguments.has("latency")
        hasAutomaticLatency = isGiven && arguments.latency("latency") == nil
        choosesBatch = !arguments.isGiven("batch") && !hasAutomaticLatency
        latency = (isGiven ? arguments.latency("latency") : urls[0].latency) ?? .milliseconds(200)
    }
}
