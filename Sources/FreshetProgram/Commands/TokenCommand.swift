import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetService
import FreshetTrust
import FreshetWire

/// `freshet token`: makes an access token for one stream and role that expires.
enum TokenCommand {
    /// The command.
    static var command: Command { Command("token", syntax: { syntax }, needsWords: true, body: run) }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "token", summary: "Make an access token for one stream and role, with an expiry",
            forms: ["--stream NAME [options]"],
            options: [
                Option("stream", .text, value: "NAME", "the stream or channel that the token opens").with(
                    \.takesFile, false),
                Option(
                    "role", .choice(ScopedToken.Role.allCases.map(\.rawValue)), value: "ROLE",
                    default: "viewer",
                    "viewer: watch and record; relay: also relay without --to; source: send; inspect: freshet top"
                ),
                Option("expires", .seconds, default: "24h", "how long the token is valid"),
                Option(
                    "since", .text, value: "TIME",
                    "how far back a viewer may rewind: a duration such as 2h, or a time of RFC 3339 "
                        + "(default with --service: now)"
                )
                .with(\.takesFile, false).with(\.allowsEmpty, false),
                Option(
                    "service", .text, value: "FILE",
                    "use the key of the service that runs with this file, and print the channel's link"
                )
                .with(\.allowsEmpty, false),
                Option("certificate", .text, value: "FILE", "the coordinator's --certificate, if it has one"),
                Option("key", .text, value: "FILE", "the coordinator's --key, if it has one"),
            ],
            sections: [
                HelpSection(paragraphs: [
                    "The token is derived from the coordinator's private key, so run this on its host, as its user. "
                        + "The coordinator need not be running. A missing key is made; with --service, only if the "
                        + "file has access: \"token\".",
                    "Standard output has only the token. With --service, the link for viewers goes to standard error. "
                        + "The token opens every output of a channel with access: \"token\", including its tree.",
                    "Give the token as token=… in the URL; a source's as source=…. A coordinator without "
                        + "--require-token or --token admits viewers without any token.",
                ])
            ],
            examples: [
                "freshet coordinate --require-token",
                "freshet token --stream show --role viewer --expires 2h",
                "freshet token --service /etc/freshet/service.json5 --stream show",
                "freshet token --service /etc/freshet/service.json5 --stream show --since 24h",
            ])
    }

    private static func run(_ given: Arguments) throws(PipelineError) -> Int32 {
        guard var stream = given.text("stream") else { throw .usage("token needs --stream NAME") }
        do { try ControlURL.check(name: stream) } catch { throw .usage("--stream '\(stream)': \(error)") }
        let lifetime = given.duration("expires") ?? .seconds(86_400)
        guard lifetime >= .seconds(1) else { throw .usage("token: --expires must be 1s or more") }
        guard lifetime <= ParameterReader.longestSpan else {
            throw .usage("token: --expires must be a year at most")
        }
        let role = given.text("role").flatMap(ScopedToken.Role.init) ?? .viewer
        let since = try earliestTime(given, role: role)
        var options = CoordinatorOptions()
        (options.certificatePath, options.keyPath) = (given.text("certificate"), given.text("key"))
        var notices: [String?] = []
        var page: (links: ServiceLinks, stream: ServiceLinks.Stream)?
        let hasOwnFiles = options.certificatePath != nil || options.keyPath != nil
        if let path = given.text("service") {
            if hasOwnFiles { throw .usage("token: --service cannot be used with --certificate or --key") }
            var links = try ServiceLinks(try ServeCommand.read(path), path: path)
            options.stateDirectory = try TokenKey.folder(ofService: path, mayMakeKey: links.usesTokens)
            try links.applySavedChanges(in: options.stateDirectory)
            let found = links.stream(stream)
            notices = [
                TokenKey.creationNotice(forService: options.stateDirectory), notice(about: found, in: path),
            ]
            if found.hasPage, role == .viewer || role == .relay { page = (links, found) }
            stream = found.name
        } else if !hasOwnFiles {
            options.stateDirectory = TokenKey.folder()
            notices = [TokenKey.creationNotice(for: options.stateDirectory)]
        }
        // Rounded up: a token is valid for at least as long as was asked.
        let expiry = (WallTime.now.nanoseconds / 1_000_000 + lifetime.count / 1_000_000 + 999) / 1_000
        if since ?? 0 >= expiry { throw .usage("token: --since must be before the token expires") }
        let sodium: Sodium
        do { sodium = try Sodium() } catch { throw PipelineError(error, at: nil) }
        let token: String
        do {
            token = try options.makeToken(stream: stream, role: role, expiry: expiry, since: since, sodium)
                .text
        } catch {
            throw PipelineError(error)
        }
        Terminal.print(token)
        for case let notice? in notices { Terminal.error("freshet: \(notice)") }
        if let (links, stream) = page {
            Terminal.error(SafeText.exempt("freshet: watch at \(links.link(to: stream, token: token))"))
        }
        return CommandLineTool.Status.done
    }

    /// The earliest Unix second of the recording that the token opens. A token for a coordinator has none unless that is
    /// asked for, so that coordinators of earlier releases accept it.
    private static func earliestTime(_ given: Arguments, role: ScopedToken.Role) throws(PipelineError)
        -> Int64?
    {
        let isForWatching = role == .viewer || role == .relay
        let now = WallTime.now.unixSeconds
        guard let text = given.text("since") else {
            return isForWatching && given.text("service") != nil ? now : nil
        }
        guard isForWatching else { throw .usage("token: --since is only for the roles viewer and relay") }
        if let duration = ParameterReader.seconds(String(text.trimmingPrefix("-"))) {
            return max(0, now - duration.count / 1_000_000_000)
        }
        do {
            return try WallTime(parsing: text, name: "token: --since, unless it is a duration such as 2h,")
                .unixSeconds
        } catch { throw PipelineError(error, at: nil) }
    }

    /// What is unexpected about `stream` of the service file at `path`.
    private static func notice(about stream: ServiceLinks.Stream, in path: String) -> String? {
        guard stream.isKnown else {
            return "no channel in \(path) is called '\(stream.name)' or has a tree called '\(stream.name)'"
        }
        guard stream.hasPage, !stream.isClosed else { return nil }
        return "anybody can watch \(stream.name) over HTTP without a token; access: \"token\" closes it"
    }
}
