import Foundation
import TestSupport
import Testing

/// `freshet chat` as real processes, each room in a network of its own.
@Suite(.timeLimit(.minutes(5)))
struct ChatTests {
    private static let group = "239.77.9.9:5100"

    /// The texts that `member` has shown of `nick`.
    private func texts(of nick: String, at member: Running) -> [String] {
        member.output.split(separator: "\n").filter { $0.hasPrefix(nick + "#") }
            .map { String($0.dropFirst(nick.count + "#12345678: ".count)) }
    }

    private func chat(_ arguments: [String], saying text: String, in network: Namespace, _ scratch: Scratch)
        throws -> Running
    {
        let path = scratch.file(UUID().uuidString)
        try Data(text.utf8).write(to: URL(fileURLWithPath: path))
        return try network.start(Freshet.path, ["chat"] + arguments, input: path)
    }

    @Test(
        "Ten members at 10 % loss show every line once and in order, and so does a late one",
        arguments: [true, false])
    func tenMembers(hasMulticast: Bool) async throws {
        let (scratch, network) = (try Scratch(), try await Namespace())
        let rules = """
            PATH=$PATH:/usr/sbin:/sbin; nft 'add table ip t; add chain ip t in { type filter hook input priority 0; }; \
            add rule ip t in meta l4proto udp meta mark set numgen inc mod 1000000 \
            jhash meta mark mod 10 seed 1 == 0 drop'
            """
        let lossy = try await network.start("sh", ["-c", rules]).end()
        try #require(lossy.status == 0, "\(lossy)")
        let lines = (1...8).map { "line \($0)" }
        let place = hasMulticast ? [ChatTests.group] : ["--peer", "127.0.0.1:5100"]
        var members = try (0..<10).map { index in
            let first = index == 0 && !hasMulticast ? [":5100"] : place
            return try chat(
                first + ["--nick", "m\(index)", "--stay"], saying: lines.joined(separator: "\n"), in: network,
                scratch)
        }
        func isComplete() -> Bool { members.allSatisfy { $0.output.utf8.count(where: { $0 == 10 }) >= 80 } }
        try await wait(for: "80 lines at each member", within: 60, until: isComplete)
        members.append(try network.start(Freshet.path, ["chat"] + place))
        try await wait(for: "the history at a late member", within: 60, until: isComplete)
        for member in members {
            let outcome = try await member.stop()
            #expect(outcome.status == 0 && outcome.output.split(separator: "\n").count == 80, "\(outcome)")
            for author in 0..<10 { #expect(texts(of: "m\(author)", at: member) == lines) }
        }
    }

    @Test("A server passes a client's lines on as plain text, and drops forged and malformed datagrams")
    func server() async throws {
        let (scratch, network) = (try Scratch(), try await Namespace())
        let server = try network.start(Freshet.path, ["chat", "--serve", ":5100", "--to", ChatTests.group])
        try await wait(for: "the server") { server.errors.contains("port 5100") }
        let second = try await network.start(Freshet.path, ["chat", "--serve", ":5100"]).end()
        #expect(second.status == 1 && second.errors.contains("another program has port 5100"), "\(second)")
        let forged = """
            import socket
            line = bytes.fromhex("95cc0026 10203040 46525332 01000000" + "00" * 20 + "00000001" + "11" * 32
                + "00000001 60000000 00030002 616e6e 6869" + "ee" * 64 + "000000")
            for datagram in line, line[:100], line + bytes(20000), b"":
                socket.socket(type=socket.SOCK_DGRAM).sendto(datagram, ("239.77.9.9", 5100))
            """
        #expect(try await network.start("python3", ["-c", forged]).end().status == 0)
        let listener = try network.start(Freshet.path, ["chat", ChatTests.group])
        let long = String(repeating: "x", count: 900)
        let text = "\u{FEFF}one\r\n\n\u{1B}[2J\u{202E}\ttoken=abcdefgh\n\(long)tail"
        let client = try chat(
            [ChatTests.group, "--via", "127.0.0.1:5100", "--nick", "ann"], saying: text, in: network, scratch)
        let sent = try await client.end()
        #expect(sent.status == 0, "\(sent)")
        let expected = ["one", #"\u001B[2J\u202E token=abcdefgh"#, long, "tail"]
        try await wait(for: "the lines") {
            [server, listener].allSatisfy { texts(of: "ann", at: $0) == expected }
        }
        let served = try await server.stop()
        #expect(served.errors.contains("3 malformed, 1 with a wrong signature"), "\(served)")
    }

    @Test("In a terminal, a line that comes in does not break the one being typed")
    func terminal() async throws {
        let (scratch, network) = (try Scratch(), try await Namespace())
        let listener = try network.start(Freshet.path, ["chat", ChatTests.group])
        let script = """
            shown() { for _ in $(seq 600); do grep -qs "$1" screen && return; sleep 0.05; done; }
            cd "$1"
            { shown 'you are'; printf 'helXo'; shown '> helXo'
              echo hi | "$0" chat \(ChatTests.group) --nick bob >/dev/null 2>&1 &
              shown 'bob#'; printf '\\033[D\\177l\\033[F é\\n'; shown ': hello'; printf '\\004'
            } | TERM=xterm script -qefc "'$0' chat \(ChatTests.group) --nick ann; stty -a" screen
            """
        let typed = try await network.start("sh", ["-c", script, Freshet.path, scratch.path]).end(within: 90)
        let erase = "\r\u{1B}[K"
        #expect(typed.output.contains(": hi\r\n\(erase)> helXo"), "\(typed.output.debugDescription)")
        #expect(typed.output.contains(" icanon ") && typed.output.contains(" echo "))
        try await wait(for: "the typed line") { texts(of: "ann", at: listener) == ["hello é"] }
    }

    @Test("Lines that reach nobody are a failure, and wrong usage is refused")
    func failures() async throws {
        let (scratch, network) = (try Scratch(), try await Namespace())
        let alone = try chat([ChatTests.group], saying: "anybody?\n", in: network, scratch)
        let cases = [
            (["--nick", "ann"], "needs GROUP:PORT"), ([ChatTests.group, "--nick", "a\u{1B}b"], "plain text"),
            (["--via", "127.0.0.1:5100"], "needs a multicast group"),
            (["--peer", ChatTests.group], "one host"),
            ([ChatTests.group, "--peer", "[::1]:5100"], "all IPv4"), (["239.77.9.9"], "port is missing"),
        ]
        for (arguments, words) in cases {
            let outcome = try await network.start(Freshet.path, ["chat"] + arguments).end()
            #expect(outcome.status == 2 && outcome.errors.contains(words), "\(outcome)")
        }
        let outcome = try await alone.end(within: 40)
        #expect(
            outcome.status == 1 && outcome.errors.contains("no other member has confirmed: 1"), "\(outcome)")
    }
}
