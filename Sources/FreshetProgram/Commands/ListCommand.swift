import FreshetCore
import FreshetEngine
import FreshetNet
import FreshetWire

/// `freshet list`: the streams that are announced by SAP.
enum ListCommand {
    /// The command.
    static var command: Command { Command("list", syntax: { syntax }, body: run) }

    private static var syntax: CommandSyntax {
        CommandSyntax(
            name: "list", summary: "List the streams that are announced by SAP",
            options: [
                Option("json", .flag, "print a JSON array"),
                Option("m3u", .flag, "print an M3U playlist for VLC and other players"),
                Option("duration", .seconds, default: "7s", "how long to listen; Ctrl-C ends it sooner"),
                Option(
                    "interface", .text, value: "NAME",
                    "listen only on this interface, by name or address (default: all)"
                )
                .with(\.allowsEmpty, false),
            ],
            sections: [
                HelpSection(paragraphs: [
                    "freshet send --announce announces a stream, and freshet watch sap:TITLE plays it. Anybody on the "
                        + "network can announce anything."
                ])
            ], examples: ["freshet list", "freshet list --m3u > channels.m3u"])
    }

    private static func run(_ given: Arguments) throws(PipelineError) -> Int32 {
        if given.flag("json"), given.flag("m3u") { throw .usage("list: --json cannot be used with --m3u") }
        let duration = given.duration("duration") ?? .seconds(7)
        guard duration > .zero else { throw .usage("list: --duration must be more than 0") }
        let signals = try Signals()
        let listener: SAPListener
        do { listener = try SAPListener(interface: given.text("interface")) } catch {
            throw PipelineError(.failure, error.message)
        }
        let deadline = MonotonicClock.now + duration
        if Terminal.hasPerson { Terminal.progress("listening for announcements…") }
        var isStopped = false
        while !isStopped, MonotonicClock.now < deadline {
            isStopped = try signals.wait(until: deadline, orFor: listener.descriptor)
            do { try listener.read(until: .zero) } catch { throw PipelineError(.failure, error.message) }
        }
        if Terminal.hasPerson { Terminal.progress("") }
        let streams = listener.streams
        let lines =
            given.flag("json") ? json(streams) : given.flag("m3u") ? playlist(streams) : table(streams)
        for line in lines { Terminal.printUnmasked(line) }
        for omission in listener.omissions { Terminal.error("freshet: \(omission)") }
        if streams.isEmpty { Terminal.error("freshet: no stream is announced") }
        return CommandLineTool.Status.done
    }

    private static func table(_ streams: [AnnouncedStream]) -> [String] {
        if streams.isEmpty { return [] }
        let rows =
            [["TITLE", "FORMAT", "FROM", "URL"]]
            + streams.map {
                [$0.title.isEmpty ? "-" : $0.title, $0.format, $0.announcer, $0.url].map(SafeText.escaped)
            }
        // One very long title must not widen every row.
        let widths = (0..<3).map { column in min(48, rows.map { $0[column].count }.max() ?? 0) + 2 }
        return rows.map { row in zip(row, widths).map(HelpText.padded).joined() + row[3] }
    }

    private static func json(_ streams: [AnnouncedStream]) -> [String] {
        var writer = JSONWriter()
        writer.list { writer in
            for stream in streams {
                writer.object {
                    $0.member("title", stream.title)
                    $0.member("url", stream.url)
                    if let url = stream.playerURL { $0.member("playerURL", url) }
                    $0.member("format", stream.format)
                    $0.member("from", stream.announcer)
                    $0.member("interface", stream.interface)
                }
            }
        }
        return [writer.text]
    }

    private static func playlist(_ streams: [AnnouncedStream]) -> [String] {
        ["#EXTM3U"]
            + streams.flatMap { stream -> [String] in
                if stream.isPlayable, let url = stream.playerURL {
                    return ["#EXTINF:-1," + stream.title, url]
                }
                Terminal.error(
                    "freshet: '\(stream.title)' is left out: it is not plain MPEG-TS in a multicast group")
                return []
            }
    }
}
