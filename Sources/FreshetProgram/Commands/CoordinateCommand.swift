import FreshetCore
import FreshetEngine
import FreshetGateway
import FreshetNet
import FreshetOverlay
import FreshetService
import Glibc

/// `freshet coordinate`: coordinates the relay trees of one or many streams.
struct CoordinateCommand {
    /// The command.
    static var command: Command { Command("coordinate", syntax: { syntax }, body: run) }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "coordinate", summary: "Run a coordinator, which assigns parents in relay trees",
            options: accessOptions + treeOptions + ClusterOptions.options
                + [
                    Option(
                        "members", .integer(1...10_000_000), default: "250000", "most members of one stream"),
                    Option(
                        "connections", .integer(1...1_000_000), default: "16384", "most connections at once"),
                    Option(
                        "per-address", .integer(1...1_000_000),
                        "most connections from one address (default: four fifths of those that others leave free)"
                    ),
                ].grouped("Limits")
                + [
                    Option(
                        "http", .text, value: "ADDRESS:PORT",
                        "serve the dashboard, /metrics and /healthz here, without TLS"
                    ).with(\.allowsEmpty, false),
                    Option("seed", .text, value: "N", "seed for all random numbers (default: a random one)"),
                    Option("quiet", .flag, "do not print the URLs"),
                ].grouped("General"),
            sections: [
                HelpSection(paragraphs: [
                    "It prints two URLs for each stream. The first is for viewers. The second, with source=…, is for "
                        + "the sender alone.",
                    "No media passes through a coordinator. If it stops, members keep forwarding and reconnect when it "
                        + "is back. https://HOST:PORT/streams and /streams/NAME (with ?token=…) show what 'freshet top' "
                        + "shows, as JSON.",
                ])
            ],
            examples: [
                "freshet coordinate --listen :7400 --token 'open sesame'",
                "freshet send clip.mp4 --to 'freshet://origin:7400/show?pin=…&source=…'",
                "freshet watch 'freshet://origin:7400/show?pin=…'",
            ])
    }

    private static var accessOptions: [Option] {
        [
            Option(
                "listen", .text, value: "ADDRESS:PORT", default: ":7400",
                "TCP address for senders, viewers and 'freshet top'"),
            Option(
                "host", .text, value: "NAME",
                "host name in the printed URLs (default: an address of this host)"),
            Option("stream", .text, value: "NAME", "accept only streams of this name; without it, any name")
                .with(\.parameter.isList, true),
            Option(
                "token", .text, value: "TOKEN",
                "access token for senders, viewers and 'freshet top' (default: $FRESHET_TOKEN, or none)"
            )
            .with(\.allowsEmpty, false),
            Option(
                "require-token", .flag, "admit only those with a token of 'freshet token', or with --token"),
            Option(
                "source-token", .text, value: "TOKEN",
                "second token, for a stream's sender (default: derived from the key, and from the name with --stream)"
            ).with(\.allowsEmpty, false),
            Option("token-file", .text, value: "FILE", "read --token from this file").with(
                \.allowsEmpty, false),
            Option("source-token-file", .text, value: "FILE", "read --source-token from this file").with(
                \.allowsEmpty, false),
            Option(
                "certificate", .text, value: "FILE",
                "TLS certificate in PEM; the URLs carry its key's fingerprint (default: a self-signed one, kept in "
                    + "$XDG_STATE_HOME/freshet or ~/.local/state/freshet)"),
            Option("key", .text, value: "FILE", "private key of --certificate, in PEM"),
        ].grouped("Access")
    }

    private static var treeOptions: [Option] {
        [
            Option("depth", .integer(1...15), default: "10", "most hops from the source to a viewer"),
            Option(
                "children", .integer(0...1_000), default: "4",
                "child limit of a member whose uplink is unknown"),
            Option(
                "stripes", .integer(1...15), default: "1", "split each stream into this many stripes, 1 to 15"
            ),
            Option(
                "parity", .flag,
                "add an FEC stripe, so viewers can rebuild one lost stripe without retransmission"),
            Option("backups", .integer(0...2), default: "2", "backup parents for each stripe, 0 to 2"),
            Option(
                "wait", .integer(0...1_000_000),
                "assign no parents until this many members have joined, or for 30 s (default 0)"),
        ].grouped("Relay trees")
    }

    private static func run(_ given: Arguments) throws(PipelineError) -> Int32 {
        let options = try options(given)
        let etcd = try ClusterOptions.read(given)
        let http = try given.text("http").map(httpAddress)
        // Before any thread is made: the signals are this thread's.
        let signals = try Signals()
        let service: CoordinatorService
        do {
            service = try CoordinatorService(options) { seat throws(ControlError) in
                guard let etcd else { return nil }
                return try EtcdCluster(etcd, seat: seat, coordinator: options) {
                    Terminal.error("freshet: \($0)")
                }
            }
        } catch { throw PipelineError(error) }
        let server = ServerHandle()
        var site: HTTPService?
        if let http {
            do {
                site = try HTTPService(
                    at: http, policy: .init(connectionLimit: 64), handle: server,
                    handler: Site(service, server: server))
            } catch {
                throw PipelineError(.failure, error.message)
            }
            Terminal.error("freshet: the dashboard is at \(http.summary(port: site?.port ?? 0))")
        }
        defer { withExtendedLifetime(site) {} }
        if !given.flag("quiet") {
            let names = options.streamNames.isEmpty ? ["NAME"] : options.streamNames
            do {
                for name in names {
                    Terminal.print(SafeText.exempt("\(service.joinURL(name: name))"))
                    Terminal.print(SafeText.exempt("\(try service.sourceURL(name: name))"))
                }
            } catch { throw PipelineError(error) }
        }
        if let warning = service.addressWarning { Terminal.error("freshet: \(warning)") }
        Terminal.error("freshet: coordinating on port \(service.port)")
        var warnings = ServerWarnings()
        try signals.wait(every: .seconds(1)) { now in
            while let text = service.nextWarning(at: now) ?? warnings.next(of: server, at: now) {
                Terminal.error("freshet: \(text)")
            }
        }
        service.stop()
        return CommandLineTool.Status.done
    }

    private static func httpAddress(_ text: String) throws(PipelineError) -> ListenAddress {
        guard let address = try? ListenAddress(URLParts.scheme(of: text) == nil ? "http://" + text : text)
        else {
            throw .usage(
                "coordinate: --http '\(text)': write a numeric address and a port, as in 127.0.0.1:8080")
        }
        if address.isSecure {
            throw .usage("coordinate: --http serves no HTTPS; put a reverse proxy in front")
        }
        return address
    }

    private static func options(_ given: Arguments) throws(PipelineError) -> CoordinatorOptions {
        var options = CoordinatorOptions()
        options.listen = given.text("listen") ?? options.listen
        options.publicHost = given.text("host") ?? ""
        options.streamNames = given.texts("stream")
        for name in options.streamNames {
            do { try ControlURL.check(name: name) } catch { throw .usage("--stream '\(name)': \(error)") }
        }
        options.token = try given.token("token", beside: given.text("token"))
        options.sourceToken = try given.token("source-token", beside: given.text("source-token"))
        options.requiresToken = given.flag("require-token")
        options.certificatePath = given.text("certificate")
        options.keyPath = given.text("key")
        options.tree.depthLimit = given.integer("depth") ?? options.tree.depthLimit
        options.tree.defaultChildren =
            given.integer("children") ?? options.tree.defaultChildren
        options.tree.addsSourceSlots = given.integer("children") == nil
        options.tree.stripeCount = given.integer("stripes") ?? options.tree.stripeCount
        options.tree.hasParity = given.flag("parity")
        options.tree.backupCount = given.integer("backups") ?? options.tree.backupCount
        options.tree.waitForMembers = given.integer("wait") ?? 0
        options.tree.memberLimit = given.integer("members") ?? options.tree.memberLimit
        options.limits.connectionCount =
            given.integer("connections") ?? options.limits.connectionCount
        options.limits.connectionsPerAddress =
            given.integer("per-address") ?? options.limits.connectionsPerAddress
        options.isMonitored = given.text("http") != nil
        options.reportFailure = { reason in
            Terminal.error("freshet: \(reason)")
            _exit(CommandLineTool.Status.failure)
        }
        options.seed = try given.seed() ?? SystemRandom.next()
        return options
    }
}

/// SIGINT and SIGTERM, waited for.
struct Signals: ~Copyable {
    private let source: SignalSource

    /// Takes them from now on.
    init() throws(PipelineError) {
        do { source = try SignalSource() } catch { throw PipelineError(.failure, error.message) }
    }

    /// Waits for one, and calls `body` at each `interval` meanwhile. It needs no further descriptor after its start.
    func wait(every interval: Nanoseconds, _ body: (Instant) -> Void) throws(PipelineError) {
        do {
            var poller = try Poller()
            try poller.add(source.number, tag: 1)
            while source.next() == nil {
                body(MonotonicClock.now)
                _ = try poller.wait(until: MonotonicClock.now + interval)
            }
        } catch { throw PipelineError(.failure, error.message) }
    }

    /// Waits for one, at most until `deadline` or until `descriptor` is readable; true when one came.
    @discardableResult
    func wait(until deadline: Instant? = nil, orFor descriptor: Int32? = nil) throws(PipelineError) -> Bool {
        try wait(until: deadline, orForAny: descriptor.map { [$0] } ?? [])
    }

    /// The same with several descriptors.
    func wait(until deadline: Instant?, orForAny descriptors: [Int32]) throws(PipelineError) -> Bool {
        do {
            var poller = try Poller()
            try poller.add(source.number, tag: 1)
            for descriptor in descriptors { try poller.add(descriptor, tag: 2) }
            while true {
                _ = try poller.wait(until: deadline)
                if source.next() != nil { return true }
                if !descriptors.isEmpty { return false }
                if let deadline, deadline <= MonotonicClock.now { return false }
            }
        } catch { throw PipelineError(.failure, error.message) }
    }
}
