package import FreshetCore
internal import FreshetNet
internal import Glibc

/// A source written as `sap:TITLE` or `sap:TITLE?key=value&…`: the stream that is announced with that title.
package struct SAPSource {
    /// The title.
    package let title: String
    /// Options for the stream's URL. `interface` also says where to listen.
    private let options: [(key: String, value: Substring)]

    /// Two announcements, at the longest interval, and some slack.
    package static let defaultTimeout = Nanoseconds.seconds(15)

    /// True when `text` is such a source. `sap://HOST` is FFmpeg's, and an existing file stays a file.
    package static func isOne(_ text: String) -> Bool {
        text.prefix(4).lowercased() == "sap:" && URLParts.scheme(of: text) == nil && access(text, F_OK) != 0
    }

    /// The source in `text`. A question mark belongs to the title unless `key=` follows it.
    package init(_ text: String) throws(StageError) {
        let rest = text.dropFirst(4)
        let mark = rest.indices.first { index in
            rest[index] == "?"
                && rest[index...].dropFirst().drop { $0.isLetter || "-_".contains($0) }.first == "="
        }
        title = String(rest[..<(mark ?? rest.endIndex)])
        if title.isEmpty { throw .usage("sap: needs a title, as in sap:News; freshet list shows them") }
        do { options = try URLParts("sap" + (mark.map { rest[$0...] } ?? "")).options() } catch {
            throw .usage("'\(text)': an option is given twice")
        }
    }

    /// True when `announced` is the title, in any letter case, with or without percent escapes.
    func matches(_ announced: String) -> Bool {
        [title, ControlURL.plain(title[...])].contains { $0?.lowercased() == announced.lowercased() }
    }

    /// Waits for the announcement, for ever if `timeout` is zero, and returns the stream's URL. `isStopped` gets a
    /// descriptor and a deadline, waits for either, and returns true to give up; the result is then `nil`.
    package func resolve(
        timeout: Nanoseconds, isStopped: (Int32, Instant?) -> Bool
    ) throws(StageError) -> String? {
        let deadline = timeout == .zero ? nil : MonotonicClock.now + timeout
        let interface = options.first { $0.key == "interface" }.map { String($0.value) }
        var found: AnnouncedStream?
        var others: [String] = []
        do throws(SystemCallError) {
            let listener = try SAPListener(interface: interface)
            while found == nil, MonotonicClock.now < deadline ?? .distantFuture {
                if isStopped(listener.descriptor, deadline) { return nil }
                found = try listener.read(until: .zero).first { matches($0.title) }
            }
            others = listener.streams.map(\.title)
        } catch { throw .failure(error.message) }
        guard let found else {
            let hint = Spelling.nearest(to: title, among: others).map { "did you mean 'sap:\($0)'?" }
            throw .failure(
                "no stream is announced as '\(title)'; \(hint ?? "freshet list shows those that are")")
        }
        return try found.source(options: options.filter { found.joinURL == nil || $0.key != "interface" })
    }
}
