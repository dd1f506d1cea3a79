/// One line of a chat, signed by its author. Its layout is in docs/internals/wire-protocol.md.
package struct ChatLine: Equatable, Sendable {
    /// The author's Ed25519 public key, 32 bytes.
    package let key: [UInt8]
    /// The author's count of its lines, from 1.
    package var number: UInt32
    /// The author's clock, in Unix seconds.
    package var time: UInt32
    /// What the author calls itself. Anybody can take any nick.
    package var nick: String
    /// The text. It may hold control characters.
    package var text: String
    /// The signature of ``signedBytes``, 64 bytes.
    package var signature: [UInt8] = []
    /// The first eight bytes of the key, which name the author in digests.
    package let author: UInt64

    /// Bytes of a nick at most.
    package static let nickByteCountLimit = 32
    /// Bytes of a text at most.
    package static let textByteCountLimit = 900

    /// A line without a signature.
    package init(key: [UInt8], number: UInt32, time: UInt32, nick: String, text: String) {
        self.key = key
        self.number = number
        self.time = time
        self.nick = nick
        self.text = text
        author = key.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// What the author signs: a context string, and the line up to its signature.
    package var signedBytes: [UInt8] { Array("freshet.chat.v1".utf8) + content }

    /// The line as it is sent, up to its signature.
    var content: [UInt8] {
        var bytes = key
        bytes.append(bigEndian: number)
        bytes.append(bigEndian: time)
        bytes.append(bigEndian: UInt16(truncatingIfNeeded: nick.utf8.count))
        bytes.append(bigEndian: UInt16(truncatingIfNeeded: text.utf8.count))
        return bytes + nick.utf8 + text.utf8
    }

    /// Reads a line; `nil` when it is cut short, over a limit, or not UTF-8. The signature is not checked.
    static func read(_ reader: inout ByteReader) -> ChatLine? {
        guard let key = reader.copy(32), let number = reader.uint32(), number > 0, let time = reader.uint32(),
            let nickByteCount = reader.uint16(), nickByteCount <= nickByteCountLimit,
            let textByteCount = reader.uint16(), textByteCount <= textByteCountLimit,
            let nick = reader.copy(Int(nickByteCount)).flatMap({ String(validating: $0, as: UTF8.self) }),
            let text = reader.copy(Int(textByteCount)).flatMap({ String(validating: $0, as: UTF8.self) }),
            let signature = reader.copy(64)
        else { return nil }
        var line = ChatLine(key: key, number: number, time: time, nick: nick, text: text)
        line.signature = signature
        return line
    }
}
