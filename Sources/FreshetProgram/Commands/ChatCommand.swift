import FreshetCore
import FreshetEngine
import FreshetGossip
import FreshetNet
import FreshetTools
import FreshetWire
import Glibc

/// `freshet chat GROUP:PORT`: a text chat without a server.
enum ChatCommand {
    /// The command.
    static var command: Command {
        Command("chat", syntax: { syntax }, needsWords: true) { given throws(PipelineError) in
            let options: ChatSession.Options
            do throws(StageError) { options = try ChatCommand.options(given) } catch {
                throw PipelineError(error, at: nil)
            }
            var loop = try ChatLoop(options, stays: given.flag("stay"), isQuiet: given.flag("quiet"))
            return try loop.run()
        }
    }

    private static var syntax: CommandSyntax {
        func address(_ name: String, _ value: String, _ help: String) -> Option {
            Option(name, .text, value: value, help).with(\.allowsEmpty, false).with(\.takesFile, false)
        }
        return CommandSyntax(
            name: "chat", summary: "Chat by multicast or gossip, without a server",
            forms: [
                "GROUP:PORT [options]", "--peer HOST:PORT [options]",
                "--serve ADDRESS:PORT [--to GROUP:PORT]",
            ],
            operands: [
                address("group", "GROUP", "a multicast group and port; or, as :5100, a port to listen on")
            ],
            options: [
                address("nick", "NAME", "your name in the chat (default: USER)"),
                address(
                    "peer", "HOST:PORT", "a member to gossip with, where multicast does not reach"
                )
                .with(\.parameter.isList, true),
                address(
                    "listen", "ADDRESS:PORT",
                    "where peers reach you (default: the group's port if free, else any)"),
                address(
                    "interface", "NAME",
                    "network interface for multicast, by name or address (default: as the routes say)"),
                Option("ttl", .integer(0...255), default: "1", "time to live (hop limit) of multicast"),
                Option("stay", .flag, "keep listening after the end of the input"),
                Option("quiet", .flag, "print only lines and errors"),
            ]
                + [
                    address(
                        "serve", "ADDRESS:PORT", "be a server: take lines at this address and read no input"),
                    address("to", "GROUP:PORT", "the group to which the server multicasts each line"),
                    address("via", "HOST:PORT", "send lines to this server, and only listen to the group"),
                ].grouped("With a server"),
            sections: [
                HelpSection(paragraphs: [
                    "Each line of standard input is sent, and each line of the chat is printed as NICK#KEY: TEXT. Lines "
                        + "are signed with a key made at start, and are not encrypted. Ctrl-D leaves."
                ])
            ],
            examples: [
                "freshet chat 239.77.9.9:5100 --nick ann", "freshet chat :5100",
                "freshet chat --peer 192.0.2.7:5100",
                "freshet chat --serve :5100 --to 239.77.9.9:5100",
                "freshet chat 239.77.9.9:5100 --via 192.0.2.7:5100",
            ])
    }

    private static func options(_ given: Arguments) throws(StageError) -> ChatSession.Options {
        try checkCombination(given)
        var options = ChatSession.Options()
        options.nick = try nick(given.text("nick"))
        options.role = given.text("serve") != nil ? .server : given.text("via") != nil ? .client : .member
        if let text = given.text("listen") ?? given.text("serve") {
            options.listen = try host(text, isOwn: true)
        }
        options.seeds = try (given.texts("peer") + given.texts("via")).map { text throws(StageError) in
            try host(text, isOwn: false)
        }
        if let text = given.text("group") ?? given.text("to") {
            var url = try url(text, options: ["interface", "ttl"])
            url.interface = url.interface ?? given.text("interface")
            url.ttl = url.ttl ?? given.integer("ttl")
            if url.address.isMulticast {
                options.group = url
            } else if options.listen == nil {
                options.listen = try host(text, isOwn: true)
            } else {
                throw .usage("chat: \(url.address.host) is not a multicast group, such as 239.77.9.9")
            }
        }
        for name in ["interface", "ttl", "via"] where given.text(name) != nil && options.group == nil {
            throw .usage("chat: --\(name) needs a multicast group, such as 239.77.9.9:5100")
        }
        let family = (options.group?.address ?? options.seeds.first ?? options.listen)?.family
        guard let family else {
            throw .usage("chat needs GROUP:PORT, --peer HOST:PORT or --serve ADDRESS:PORT")
        }
        if let listen = options.listen, listen.isAny { options.listen = .any(family, port: listen.port) }
        guard (options.seeds + [options.listen].compactMap { $0 }).allSatisfy({ $0.family == family }) else {
            throw .usage("chat: the addresses must be all IPv4 or all IPv6")
        }
        return options
    }

    private static func checkCombination(_ given: Arguments) throws(StageError) {
        let conflicts = [
            ("serve", "listen"), ("serve", "via"), ("serve", "nick"), ("serve", "stay"), ("group", "to"),
        ]
        for (one, other) in conflicts where given.text(one) != nil && given.text(other) != nil {
            throw .usage("chat: \(given.syntax.label(one)) cannot be used with \(given.syntax.label(other))")
        }
        if given.text("to") != nil, given.text("serve") == nil { throw .usage("chat: --to needs --serve") }
        if given.texts("peer").count + given.texts("via").count > GossipNode.seedLimit {
            throw .usage(
                "chat takes at most \(GossipNode.seedLimit) peers; it learns of the others from them")
        }
    }

    private static func nick(_ given: String?) throws(StageError) -> String {
        func isValid(_ nick: String) -> Bool {
            !nick.allSatisfy(\.isWhitespace) && nick.utf8.count <= ChatLine.nickByteCountLimit
                && ChatText.nick(nick) == nick
        }
        guard let given else {
            return getenv("USER").map { String(cString: $0) }.flatMap { isValid($0) ? $0 : nil } ?? "guest"
        }
        guard isValid(given) else {
            throw .usage("chat: a nick has 1 to \(ChatLine.nickByteCountLimit) bytes of plain text and no #")
        }
        return given
    }

    private static func url(_ text: String, options known: [String]) throws(StageError) -> StreamURL {
        let parts = try URLParts(text)
        guard [nil, "udp"].contains(parts.scheme), parts.user ?? "" == "",
            !known.isEmpty || parts.query.isEmpty
        else { throw parts.error("write ADDRESS:PORT") }
        for (key, _) in try parts.options() where !known.contains(key) {
            throw parts.unknownOption(key, known: known)
        }
        return try StreamURL(text, defaultScheme: .udp)
    }

    private static func host(_ text: String, isOwn: Bool) throws(StageError) -> SocketAddress {
        let address = try url(text, options: []).address
        guard !address.isMulticast, !address.isLimitedBroadcast, isOwn || !address.isAny else {
            throw .usage("chat: '\(text)' must be the address of one host")
        }
        return address
    }
}
