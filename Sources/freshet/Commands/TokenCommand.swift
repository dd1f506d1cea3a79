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
                Option("stream", .text, value: "NAME", "the stream that the token opens").with(
                    \.takesFile, false),
                Option(
                    "role", .choice(ScopedToken.Role.allCases.map(\.rawValue)), value: "ROLE",
                    default: "viewer",
                    "viewer: watch and record; relay: also relay without --to; source: send; inspect: freshet top"
                ),
                Option("expires", .seconds, default: "24h", "how long the token lets its holder join"),
                Option("service", .text, value: "FILE", "use the key of the service that runs with this file")
                    .with(\.allowsEmpty, false),
                Option("certificate", .text, value: "FILE", "the coordinator's --certificate, if it has one"),
                Option("key", .text, value: "FILE", "the coordinator's --key, if it has one"),
            ],
            sections: [
                HelpSection(paragraphs: [
                    "The token is derived from the coordinator's private key, so run this on its host, as its user. "
                        + "The coordinator need not be running. A missing key is made, except with --service.",
                    "Give the token as token=… in the URL; a source's as source=…. A coordinator without "
                        + "--require-token or --token admits viewers without any token.",
                ])
            ],
            examples: [
                "freshet coordinate --require-token",
                "freshet token --stream show --role viewer --expires 2h",
                "freshet token --service /etc/freshet/service.json5 --stream show",
            ])
    }

    private static func run(_ given: Arguments) throws(PipelineError) -> Int32 {
        guard let stream = given.text("stream") else { throw .usage("token needs --stream NAME") }
        do { try ControlURL.check(name: stream) } catch { throw .usage("--stream '\(stream)': \(error)") }
        let lifetime = given.duration("expires") ?? .seconds(86_400)
        guard lifetime >= .seconds(1) else { throw .usage("token: --expires must be 1s or more") }
        let role = given.text("role").flatMap(ScopedToken.Role.init) ?? .viewer
        var options = CoordinatorOptions()
        (options.certificatePath, options.keyPath) = (given.text("certificate"), given.text("key"))
        var notice: String?
        let hasOwnFiles = options.certificatePath != nil || options.keyPath != nil
        if let path = given.text("service") {
            if hasOwnFiles { throw .usage("token: --service cannot be used with --certificate or --key") }
            let isKnown = try hasTree(stream, inServiceFile: path)
            options.stateDirectory = try TokenKey.folder(ofService: path)
            if !isKnown { notice = "no channel in \(path) has a tree called '\(stream)'" }
        } else if !hasOwnFiles {
            options.stateDirectory = TokenKey.folder()
            notice = TokenKey.creationNotice(for: options.stateDirectory)
        }
        // Rounded up: a token is valid for at least as long as was asked.
        let expiry = (WallTime.now.nanoseconds / 1_000_000 + lifetime.count / 1_000_000 + 999) / 1_000
        let sodium: Sodium
        do { sodium = try Sodium() } catch { throw PipelineError(error, at: nil) }
        do {
            Terminal.print(try options.makeToken(stream: stream, role: role, expiry: expiry, sodium).text)
        } catch { throw PipelineError(error) }
        if let notice { Terminal.error("freshet: \(notice)") }
        return CommandLineTool.Status.done
    }

    /// True when a channel of the service file may have a tree called `stream`. The file is not checked further: its
    /// relative paths start at the service's working directory.
    private static func hasTree(_ stream: String, inServiceFile path: String) throws(PipelineError) -> Bool {
        let text = try ServeCommand.read(path)
        let root = try JSON5Parser.value(of: text, file: path)
        guard ServiceConfiguration.isServiceFile(text) else {
            throw .usage("token: \(path) is not a service file")
        }
        return (root["channels"]?.members ?? []).contains { channel in
            let tree = channel.value["tree"]?.scalarText
            return [tree == "true" ? channel.name : tree, channel.value["name"]?.scalarText].contains(stream)
                || channel.value["pipeline"] != nil
        }
    }
}
