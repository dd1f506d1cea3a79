internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetTrust
internal import FreshetWire

/// `announce`: announces a stream by SAP while its packets pass. Each multicast destination gets an announcement, with
/// the tree's join URL if there is one. A tree without a group gets one of its own.
struct AnnounceStage: Stage, ~Copyable {
    static var descriptor: StageDescriptor {
        StageDescriptor(
            name: "announce", summary: "announces a stream by SAP, and passes its packets on",
            takes: [.rtp, .transportStream], gives: [.rtp, .transportStream],
            parameters: [
                StageParameter(
                    "title", .text, default: "true",
                    "the title; true: the tree's name, the file's or the group"
                ).accepting(true),
                StageParameter(
                    "default-title", .text, default: "", "the title where title is true, before any other"),
                StageParameter("to", .text, default: "", "the stream's destinations, joined by commas"),
                StageParameter("name", .text, default: "", "the name of a tree-send before this stage"),
                StageParameter("listen", .text, default: "", "the listen parameter of that tree-send"),
                StageParameter(list: "file", default: "", "the input, whose name is the default title"),
                StageParameter(
                    "key-file", .text, default: "", "the .key file of the sign stage, for signer="),
                StageParameter("secret-file", .text, default: "", "its .secret file: announce as encrypted"),
                StageParameter("ttl", .integer(0...255), default: "1", "TTL, where the URL has none"),
                StageParameter("interface", .text, default: "", "interface, where the URL has none"),
                StageParameter("pass", .flag, default: "true", "pass the packets to a next stage"),
            ],
            example:
                "demux input=media/clip.ts ! packetize ! pace ! announce title=News to=rtp://239.77.1.1:5004 "
                + "! udp-send to=rtp://239.77.1.1:5004"
        )
        .declaring(.localOutput)
        .declaring(.signingKeyFile, for: "key-file")
        .declaring(.streamSecretFile, for: "secret-file")
        .with([.announces, .countsBytes])
    }

    static func output(of input: PortKinds, arguments: StageArguments) -> PortKinds {
        arguments.flag("pass") ? input : .none
    }

    /// The mean time between announcements. RFC 2974's 300 s are too slow for browsing.
    private static let interval = Nanoseconds.seconds(5)
    private static let titleByteCountLimit = 200

    private let arguments: StageArguments
    private let passes: Bool
    private let groups: [StreamURL]
    private let remoteTree: ControlURL?
    private let fileRule: FileRule
    private var announcers: [Announcer] = []
    private var trouble: String?
    /// The host of the tree's URL at the last start; `nil` without a tree.
    private var announcedHost: String?
    private var monitor: OutputMonitor?
    private(set) var nextDeadline: Instant?

    /// Reads the parameters; opens nothing.
    init(arguments: StageArguments) throws(StageError) {
        monitor = OutputMonitor(arguments.health)
        fileRule = arguments.fileRule
        var groups: [StreamURL] = []
        var tree: ControlURL?
        // A destination that cannot be used, as with an unknown host name, is its sender's failure.
        var unusable: StageError?
        for text in StreamURL.split(list: arguments.text("to")) where !URLParts.isPushed(text) {
            if URLParts.scheme(of: text) == "freshet" {
                do { if tree == nil { tree = try ControlURL(text) } } catch { throw .usage(error.message) }
            } else {
                do { groups.append(try StreamURL(text)) } catch { unusable = unusable ?? error }
            }
        }
        groups.removeAll { !$0.address.isMulticast }
        if let unusable,
            groups.isEmpty && tree == nil && arguments.text("name").isEmpty || arguments.host == nil
        {
            throw unusable
        }
        if groups.isEmpty, tree == nil, arguments.text("name").isEmpty {
            throw .usage(
                "--announce needs a multicast group or a relay tree; others cannot join a unicast stream")
        }
        let title = arguments.text("title")
        guard title.utf8.count <= AnnounceStage.titleByteCountLimit, SafeText.escaped(title) == title else {
            throw .usage(
                "--announce: a title has at most \(AnnounceStage.titleByteCountLimit) bytes of plain text")
        }
        self.arguments = arguments
        self.groups = groups
        remoteTree = tree
        passes = arguments.flag("pass")
    }

    mutating func start(context: inout StageContext) throws(StageError) {
        var tree = tree
        // In a channel the tree may have failed. Its groups are announced without it meanwhile.
        announcedHost = tree?.host
        let isAwaitingTree = tree == nil && !arguments.text("name").isEmpty
        if isAwaitingTree, monitor == nil {
            throw .usage("announce: no tree-send before it has name=\(arguments.text("name"))")
        }
        if isAwaitingTree, groups.isEmpty {
            throw .failure("the tree that is to be announced has not started")
        }
        tree?.token = ""
        tree?.sourceToken = ""
        let title = title(tree: tree)
        let keyPath = arguments.text("key-file")
        let signer = keyPath.isEmpty ? nil : try KeyFiles.signer(at: keyPath, rule: fileRule).text
        if let signer { tree?.signer = signer }
        for url in groups {
            var description = SessionDescription(
                name: title, origin: "", address: url.address.host, port: url.address.port)
            description.transport = url.scheme == .udp ? .udp : .rtp
            description.freshetURL =
                tree.map { reachable($0, beside: url.address, interface: url.interface).description }
                ?? (signer ?? url.signer).map { "rtp://\(url.address)?signer=\($0)" }
            if !arguments.text("secret-file").isEmpty {
                description.payloadType = SignatureExtension.encryptedPayloadType
                description.encodingName = AnnouncedStream.encryptedFormat
            }
            try add(
                description, stream: url.address, ttl: url.ttl, interface: url.interface, context: &context)
        }
        if groups.isEmpty, var tree {
            tree = reachable(tree, beside: Announcer.group(for: tree.host), interface: nil)
            var description = SessionDescription(name: title, origin: "", address: tree.host, port: tree.port)
            description.transport = .tree
            description.freshetURL = tree.description
            try add(description, stream: nil, ttl: nil, interface: nil, context: &context)
        }
        nextDeadline = context.now
    }

    private var tree: ControlURL? {
        let name = arguments.text("name")
        return name.isEmpty ? remoteTree : LocalTrees[name: name, listen: arguments.text("listen")]?.url
    }

    private mutating func add(
        _ description: SessionDescription, stream: SocketAddress?, ttl: Int?, interface: String?,
        context: inout StageContext
    ) throws(StageError) {
        announcers.append(
            try Announcer(
                description, stream: stream, ttl: ttl ?? arguments.integer("ttl") ?? 1,
                interface: interface ?? defaultInterface, random: &context.random))
    }

    private var defaultInterface: String? {
        arguments.text("interface").isEmpty ? nil : arguments.text("interface")
    }

    /// `tree` with this host's address on the network that `group` is sent to, if its coordinator runs here and listens on
    /// all addresses. Viewers on that network may have no route to the host's other addresses.
    private func reachable(_ tree: ControlURL, beside group: SocketAddress, interface: String?) -> ControlURL
    {
        let listen = arguments.text("listen")
        guard !arguments.text("name").isEmpty,
            let listened = try? TreeOptions.address(
                TreeOptions.listen(listen), "listen", of: "announce"),
            listened.isAny, listened.family == group.family
        else { return tree }
        let named = (interface ?? defaultInterface).flatMap { try? NetworkInterface.named($0) }
        guard let own = Route.source(towards: group, by: named), !own.isAny, !own.isLoopback, !own.needsScope
        else { return tree }
        var tree = tree
        tree.host = own.host
        return tree
    }

    /// A URL never gives the title, since any part of it may be secret.
    private func title(tree: ControlURL?) -> String {
        let (given, file) = (arguments.text("title"), arguments.list("file").first ?? "-")
        if given != "true" { return given }
        if !arguments.text("default-title").isEmpty { return arguments.text("default-title") }
        if let tree { return tree.name }
        guard !file.contains(":"), file != "-", var name = file.split(separator: "/").last else {
            return groups[0].address.description
        }
        if let dot = name.lastIndex(of: "."), dot != name.startIndex { name = name[..<dot] }
        return String(name)
    }

    mutating func process(
        _ input: inout PacketBatch, into output: inout PacketBatch, context: inout StageContext
    ) throws(StageError) {
        guard passes else { return input.removeAll() }
        while !output.isFull, let packet = input.popFirst() { output.append(packet) }
    }

    mutating func advance(into output: inout PacketBatch, context: inout StageContext) throws(StageError) {
        if let tree, tree.host != announcedHost {
            announcers = []
            try start(context: &context)
        }
        // RFC 2974 §3.1: the interval varies by a third either way.
        let third = AnnounceStage.interval / 3
        nextDeadline =
            context.now + third * 2 + Nanoseconds(Int64(context.random.below(UInt64(third.count * 2))))
        let found = announcers.compactMap { $0.send() }.first
        if let found, found != trouble { context.report(.notice(found)) }
        trouble = found
        monitor?.note(failure: found ?? "", if: found != nil)
    }

    /// Deletes the announcements.
    mutating func finish(into output: inout PacketBatch, context: inout StageContext) throws(StageError)
        -> Bool
    {
        announcers = []
        nextDeadline = nil
        return true
    }
}

@section("freshet_stages") @used
private let registration: StageRegistration = { register(AnnounceStage.self, in: $0) }
