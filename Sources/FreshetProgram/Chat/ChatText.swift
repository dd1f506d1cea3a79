import FreshetNet
import FreshetWire
import Glibc

/// How the lines of a chat are shown.
enum ChatText {
    /// `nick` without control characters, and without the # that precedes the key.
    static func nick(_ nick: String) -> String {
        SafeText.escaped(String(String.UnicodeScalarView(nick.unicodeScalars.map { $0 == "#" ? "_" : $0 })))
    }

    /// `ann#1f2e3d4c`: the nick, and the first four bytes of the key.
    static func name(nick text: String, key: [UInt8]) -> String {
        nick(text) + "#" + key.prefix(4).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// `ann#1f2e3d4c: hello`, after the author's time of day if `showsTime`. Tabs become spaces.
    static func line(_ line: ChatLine, showsTime: Bool) -> String {
        let text = String(String.UnicodeScalarView(line.text.unicodeScalars.map { $0 == "\t" ? " " : $0 }))
        return (showsTime ? clock(line.time) + " " : "") + name(nick: line.nick, key: line.key) + ": " + text
    }

    private static func clock(_ seconds: UInt32) -> String {
        var (time, parts) = (time_t(seconds), tm())
        localtime_r(&time, &parts)
        return [parts.tm_hour, parts.tm_min].map { ($0 < 10 ? "0" : "") + String($0) }.joined(separator: ":")
    }
}
