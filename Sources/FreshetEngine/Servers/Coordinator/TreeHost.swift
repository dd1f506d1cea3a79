internal import FreshetCore
internal import FreshetMedia
internal import FreshetNet
internal import FreshetOverlay
internal import FreshetTrust
internal import FreshetWire
internal import Synchronization

/// Where a source's coordinator is: one of its own in this process, or another's.
final class TreeHost {
    /// The join URL, pin and token with it.
    private(set) var url: ControlURL
    /// What the source shows, which is in no URL that it prints.
    private(set) var sourceToken = ""
    /// Where the coordinator is, as the source reaches it.
    private(set) var address: SocketAddress
    /// The coordinator is in this process.
    let isOwn: Bool
    /// Where the source is reached by its neighbours, with a coordinator of its own: at that one's port, if a port was
    /// asked for. One that the system chose is free for TCP, and may be another's for UDP.
    let linkAddress: SocketAddress
    /// What the source sends. A scaled rendition uses the coordinator of the stream's own source.
    let rendition: Rendition
    private let arguments: StageArguments
    private var local: LocalTrees.Tree?
    private var service: CoordinatorService?
    private var closing: BackgroundJob<Void>?
    private var warningDeadline = Instant.zero
    /// For a coordinator of its own that listens on all addresses. A service follows the address itself, also while no
    /// packets come.
    private var monitor: InterfaceMonitor?
    private let fileRule: FileRule
    private let runHost: RunHost?

    /// Reads the parameters; opens nothing.
    init(_ arguments: StageArguments) throws(StageError) {
        runHost = arguments.host
        fileRule = arguments.fileRule
        self.arguments = arguments
        rendition = try SentRendition(arguments)?.plan.rendition ?? .source
        let coordinatorURL = arguments.text("coordinator")
        isOwn = coordinatorURL.isEmpty
        if !isOwn {
            if arguments.flag("require-token") {
                throw .usage(
                    "tree-send: require-token is for a coordinator of its own; give it to freshet coordinate")
            }
            do { url = try ControlURL(coordinatorURL) } catch { throw .usage("\(error)") }
            url = try url.withToken(arguments)
            sourceToken = try Token.find("source-token", given: [url.sourceToken])
            guard let found = url.resolve() else {
                throw .usage("tree-send: '\(url.host)' is neither an address nor the name of a host")
            }
            address = found
            linkAddress = found
            return
        }
        let name = arguments.text("name")
        guard !name.isEmpty else {
            throw .usage(
                "tree-send needs name=NAME and listen=ADDRESS:PORT, or coordinator=freshet://HOST:PORT/NAME")
        }
        let listen = arguments.text("listen")
        address = try TreeOptions.address(TreeOptions.listen(listen), "listen", of: "tree-send")
        linkAddress = rendition == .source ? address : address.with(port: 0)
        do { try ControlURL.check(name: name) } catch { throw .usage("tree-send: \(error)") }
        url = try ControlURL(host: address.host, port: address.port, name: name).withToken(arguments)
    }

    deinit { leaveLocal() }

    private func leaveLocal() {
        if rendition != .source { local.take()?.renditionCount.subtract(1, ordering: .relaxed) }
    }

    /// The name of the source's tree at the coordinator.
    var treeName: String { rendition.tree(of: url.name) }

    /// Finds the coordinator that the source of a scaled rendition's stream has opened in this process.
    func findLocal() throws(StageError) {
        guard isOwn, rendition != .source, local == nil else { return }
        guard let tree = LocalTrees[name: url.name, listen: arguments.text("listen")] else {
            throw .failure(
                "the tree of \(rendition) needs the tree-send of its source, which has not started")
        }
        tree.renditionCount.add(1, ordering: .relaxed)
        (local, url, sourceToken, address) = (tree, tree.url, tree.sourceToken, tree.address)
    }

    /// Opens the coordinator, and says where it is.
    func open(context: inout StageContext) throws(StageError) {
        guard treeName.utf8.count <= ControlURL.nameByteCountLimit else {
            throw .usage("the stream's name is too long to have renditions")
        }
        guard isOwn, rendition == .source else { return }
        let keyPath = arguments.text("key-file")
        let signer = keyPath.isEmpty ? nil : try KeyFiles.signer(at: keyPath, rule: fileRule)
        if address.isAny, runHost == nil { monitor = InterfaceMonitor() }
        var options = CoordinatorOptions()
        // It goes with its source.
        options.tree.awaitsNextStream = false
        options.listen = address.description
        if address.isAny, address.family == .ipv6 {
            // The source's own port is one of IPv6 alone, and so is its tree.
            let outside = NetworkInterface.outside(.ipv6) ?? .loopback(.ipv6, port: 0)
            options.publicHost = outside.host
        }
        (options.token, options.endsAdmissionWithToken) = (url.token, true)
        options.requiresToken = arguments.flag("require-token")
        options.closedChannel = runHost?.closedChannel
        options.sites = runHost?.sites
        options.isMonitored = runHost != nil
        options.streamNames = [url.name]
        options.seed = context.random.next()
        options.tree.stripeCount = arguments.integer("stripes") ?? 1
        options.tree.hasParity = arguments.flag("parity")
        do {
            let service = try CoordinatorService.start(options)
            address = address.with(port: UInt16(clamping: service.port))
            url = service.joinURL(name: url.name)
            url.signer = signer?.text ?? URLParts.signer(in: arguments.text("signed-source"))
            sourceToken = try service.sourceURL(name: url.name).sourceToken
            self.service = service
            if let warning = service.addressWarning { context.report(.notice(warning)) }
        } catch { throw error.isUsage ? .usage(error.message) : .failure(error.message) }
        local = LocalTrees.Tree(url: url, sourceToken: sourceToken, address: address)
        LocalTrees[name: url.name, listen: arguments.text("listen")] = local
        if let service, let local { runHost?.noteTree(service, local) }
        // A service's log is kept, and must not hold the token.
        let line = "join with \(url)"
        context.report(.notice(runHost == nil ? SafeText.exempt(line) : line))
    }

    /// Reports the connections that its own coordinator has turned away, and a new join URL.
    func reportChanges(context: inout StageContext) {
        guard context.now >= warningDeadline else { return }
        warningDeadline = context.now + .seconds(1)
        if let warning = service?.nextWarning(at: context.now) { context.report(.notice(warning)) }
        if monitor?.drain() == true, let moved = local?.followAddress() {
            context.report(.notice(SafeText.exempt("join with \(moved)")))
        }
    }

    /// Where the source itself connects. Loopback outlasts a change of this host's address.
    var sourceURL: ControlURL {
        var url = url
        if isOwn, address.isAny { url.host = SocketAddress.loopback(address.family, port: 0).host }
        return url
    }

    /// Viewers that are in.
    var viewerCount: Int { service?.viewerCount(name: url.name) ?? .max }

    /// True while renditions are sent by the coordinator that this source has opened.
    var hostsRenditions: Bool {
        rendition == .source && local?.renditionCount.load(ordering: .relaxed) ?? 0 > 0
    }

    /// Ends the coordinator, on another thread. True when that is done.
    func close() -> Bool {
        leaveLocal()
        if let service = service.take() { closing = BackgroundJob(name: "freshet-stop") { service.stop() } }
        return closing?.isDone ?? true
    }
}
