/// Replaces the secrets in a message by `***`, in time that is linear in its length.
///
/// A secret is recognised by its position: the password of a URL, the value of an option such as `token=` or `passphrase=`,
/// or an HTTP header. A message does not show where a secret with spaces ends, and may quote a secret alone; for these
/// cases the secrets of the command line are learned first.
struct SecretMask {
    private typealias Bytes = ArraySlice<UInt8>

    /// An option is secret if its name ends with one of these.
    private static let secretSuffixes = [
        "token", "password", "passwd", "passphrase", "secret", "signature", "credential", "key", "auth",
        "authorization", "psk", "jwt", "hmac", "cookie", "cookies", "headers", "streamid", "_params",
        "rtmp_conn",
    ]
    /// A flag, although its name ends like that of a secret.
    private static let flagName = "require-token"
    /// These are secret in a URL's query only.
    private static let secretQueryNames: Set = [
        "pass", "pwd", "pw", "sig", "hdnts", "hdnea", "session", "source",
    ]
    /// In these URLs, `source=` and the part before `@` are a multicast source.
    private static let groupSchemes: Set = ["rtp", "udp", "rist"]
    /// A shorter secret is masked only in its place: alone it cannot be told from a word or a number.
    private static let shortestAlone = 6
    /// Enough for each channel of a service to have two.
    private static let learnedLimit = 8192

    private var learned: Set<Bytes> = []
    /// The lengths that they have, the longest first.
    private var lengths: [Int] = []

    mutating func learn(secret: String) {
        for spelling in [secret, ControlURL.plain(secret[...]) ?? secret] {
            let bytes = Bytes(spelling.utf8)
            if bytes.isEmpty || learned.count == SecretMask.learnedLimit { continue }
            learned.insert(bytes)
            if !lengths.contains(bytes.count) { lengths = (lengths + [bytes.count]).sorted(by: >) }
        }
    }

    mutating func learn(arguments: [String]) {
        for (previous, argument) in zip([""] + arguments, arguments) {
            if previous.hasPrefix("--"), previous != "--" + SecretMask.flagName,
                previous.hasSuffix("token") || previous.hasSuffix("password")
            {
                learn(secret: argument)
            }
            if previous == "--header" || argument.hasPrefix("--header=") {
                let value = argument.drop { $0 != ":" }.dropFirst().drop { $0 == " " }
                // A Referer or Origin would mask the source's own URL.
                if !value.contains("://") { learn(secret: String(value)) }
            }
            let bytes = Array(argument.utf8)
            // In a pipeline a space ends a value; in any other argument it does not.
            var scanner = Scanner(bytes: bytes, isOneWord: !argument.contains(" ! "))
            for range in scanner.secrets() { learn(secret: String(decoding: bytes[range], as: UTF8.self)) }
        }
    }

    /// `text` without its secrets.
    func apply(to text: String) -> String {
        let bytes = Array(text.utf8)
        var scanner = Scanner(bytes: bytes, isOneWord: false)
        var found = scanner.secrets()[...]
        var (result, index, end) = ([UInt8](), 0, 0)
        while index < bytes.count {
            let isInPlace = found.first?.lowerBound == index
            let wasMasking = index < end
            if isInPlace { end = max(end, found.removeFirst().upperBound) }
            if isInPlace || !wasMasking {
                end = max(end, index + learnedLength(bytes, at: index, isInPlace: isInPlace))
            }
            if index >= end {
                result.append(bytes[index])
            } else if !wasMasking {
                result += "***".utf8
            }
            index += 1
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// The length of the learned secret at `index`; 0 when there is none.
    private func learnedLength(_ bytes: [UInt8], at index: Int, isInPlace: Bool) -> Int {
        guard isInPlace || index == 0 || !bytes[index - 1].isAlphanumeric else { return 0 }
        return lengths.first { length in
            let rest = bytes.dropFirst(index + length)
            let isAlone = length >= SecretMask.shortestAlone && rest.first?.isAlphanumeric != true
            return index + length <= bytes.count && (isInPlace || isAlone)
                && learned.contains(bytes[index..<index + length])
        } ?? 0
    }

    /// Finds secrets by their position.
    private struct Scanner {
        let bytes: [UInt8]
        let isOneWord: Bool
        /// The scheme of the URL that is being read.
        var scheme: String?
        /// The quotation mark that is open.
        var quote: UInt8?

        mutating func secrets() -> [Range<Int>] {
            var (found, index, nameStart) = ([Range<Int>](), 0, 0)
            while index < bytes.count {
                let byte = bytes[index]
                if byte.isAlphanumeric || byte.isOne(of: "-_") {
                    index += 1
                    continue
                }
                if byte.isOne(of: "=:"), let range = secret(afterName: nameStart..<index), !range.isEmpty {
                    found.append(range)
                    index = range.upperBound
                } else {
                    if closesQuote(at: index) {
                        (quote, scheme) = (nil, nil)
                    } else if byte.isOne(of: "'\""), quote == nil,
                        index == 0 || bytes[index - 1].isOne(of: " =(:[{,")
                    {
                        quote = byte
                    }
                    index += 1
                }
                nameStart = index
            }
            return found
        }

        /// The secret that follows the name and its `=` or `:`.
        private mutating func secret(afterName nameRange: Range<Int>) -> Range<Int>? {
            let name = String(decoding: bytes[nameRange], as: UTF8.self).lowercased()
            let start = nameRange.upperBound + 1
            if bytes[nameRange.upperBound] == UInt8(ascii: ":") {
                if bytes[start...].starts(with: "//".utf8) {
                    scheme = name
                    return password(from: start + 2) ?? (name == "rtmp" ? listenerKey(from: start + 2) : nil)
                }
                let isHeader = name.hasSuffix("authorization") || name == "cookie"
                guard isHeader, bytes[start...].first == UInt8(ascii: " ") else { return nil }
                return start + 1..<((start + 1..<bytes.count).first(where: closesQuote) ?? bytes.count)
            }
            // A header has commas of its own, and so have those in URL|Name=value&Name=value.
            let followsBar = nameRange.lowerBound > 0 && bytes[nameRange.lowerBound - 1].isOne(of: "|")
            if name == "header" || name == "--header" || followsBar && scheme != nil {
                return value(from: start, isInQuery: false, isWholeWord: true)
            }
            if name.trimmingPrefix("--") == SecretMask.flagName { return nil }
            let isInQuery = nameRange.lowerBound > 0 && bytes[nameRange.lowerBound - 1].isOne(of: "?&;")
            let isGroupSource = name == "source" && SecretMask.groupSchemes.contains(scheme ?? "")
            let isSecret =
                SecretMask.secretSuffixes.contains(where: name.hasSuffix)
                || isInQuery && SecretMask.secretQueryNames.contains(name) && !isGroupSource
            return isSecret ? value(from: start, isInQuery: isInQuery) : nil
        }

        private mutating func value(from start: Int, isInQuery: Bool, isWholeWord: Bool = false) -> Range<
            Int
        >? {
            var start = start
            if quote == nil, !isInQuery, bytes[start...].first?.isOne(of: "'\"") == true {
                quote = bytes[start]
                start += 1
            }
            // Help texts and pipeline files show where a secret goes.
            let word = bytes[start...].prefix(8).prefix { !$0.isOne(of: " &'\",)") }
            if ["…", "TOKEN", "$token"].contains(where: { word.elementsEqual($0.utf8) }) { return nil }
            if !isOneWord, bytes[start - 1] == UInt8(ascii: "="), bytes[start...].first == UInt8(ascii: " ") {
                return nil
            }
            var end = start
            while end < bytes.count, !endsWord(at: end),
                isWholeWord || !startsOption(at: end, isInQuery: isInQuery)
            {
                end += 1
            }
            return start..<end
        }

        /// The password of the URL whose authority begins at `start`. People leave `@`, `/` and `#` unescaped in it.
        private func password(from start: Int) -> Range<Int>? {
            let window = bytes[start...].prefix(1024)
            guard let colon = window.firstIndex(where: { $0.isOne(of: ":/?[ ") }),
                bytes[colon] == UInt8(ascii: ":")
            else { return nil }
            let word = bytes[
                colon + 1..<((colon + 1..<window.endIndex).first(where: endsWord) ?? window.endIndex)]
            let authority = word.prefix { !$0.isOne(of: "/?,|") }
            let isPort = { (text: Bytes) in text.count <= 5 && text.allSatisfy { $0.isOne(of: "0123456789") }
            }
            guard let sign = word.firstIndex(of: UInt8(ascii: "@")),
                sign < authority.endIndex || !isPort(authority)
            else { return nil }
            let end = word[sign...].prefix { !$0.isOne(of: "/?") }.lastIndex(of: UInt8(ascii: "@")) ?? sign
            if SecretMask.groupSchemes.contains(scheme ?? ""), isPort(bytes[colon + 1..<end]) { return nil }
            return colon + 1..<end
        }

        /// The last segment of the path of an RTMP listener, whose authority begins at `start`.
        private func listenerKey(from start: Int) -> Range<Int>? {
            let word = bytes[start...].prefix(1024).prefix { !$0.isOne(of: " ") }
            guard let mark = word.firstIndex(of: UInt8(ascii: "?")), word[mark...].contains("listen".utf8),
                let last = word[..<mark].lastIndex(where: { !$0.isOne(of: "/") }),
                let slash = word[..<last].lastIndex(of: UInt8(ascii: "/"))
            else { return nil }
            return slash + 1..<last + 1
        }

        /// True at the `&`, or the `,` of a list, that the next option follows.
        private func startsOption(at index: Int, isInQuery: Bool) -> Bool {
            if bytes[index] == UInt8(ascii: "&") { return isInQuery }
            guard bytes[index] == UInt8(ascii: ","), !isInQuery else { return false }
            return bytes[(index + 1)...].drop { $0.isAlphanumeric || $0.isOne(of: "-_") }.first
                == UInt8(ascii: "=")
        }

        /// True where a word ends: at its closing quotation mark, or at a space with the punctuation before it.
        private func endsWord(at index: Int) -> Bool {
            if quote != nil { return closesQuote(at: index) }
            if isOneWord { return false }
            let isLast = index + 1 == bytes.count || bytes[index + 1] == UInt8(ascii: " ")
            return bytes[index] == UInt8(ascii: " ") || isLast && bytes[index].isOne(of: ":;,)")
        }

        private func closesQuote(at index: Int) -> Bool {
            bytes[index] == quote && bytes[index - 1] != UInt8(ascii: "\\")
                && (index + 1 == bytes.count || bytes[index + 1].isOne(of: " :;,.)]}"))
        }
    }
}

extension UInt8 {
    fileprivate var isAlphanumeric: Bool { (self | 0x20) &- 0x61 < 26 || self &- 0x30 < 10 }

    fileprivate func isOne(of characters: String) -> Bool { characters.utf8.contains(self) }
}
